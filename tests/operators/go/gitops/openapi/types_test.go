// Reads every object of a cluster with the types of its OpenAPI v2 document, by the libraries that Argo CD uses
// to compare objects for a server-side apply.
package openapi

import (
	"os"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/kube-openapi/pkg/util/proto"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestEveryObjectFitsItsType(t *testing.T) {
	config := must(clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG")))
	config.QPS = 100
	server := discovery.NewDiscoveryClientForConfigOrDie(config)
	client := dynamic.NewForConfigOrDie(config)
	parser := must(managedfields.NewGVKParser(must(proto.NewOpenAPIData(must(server.OpenAPISchema()))), false))
	count := 0
	for _, list := range must(server.ServerPreferredResources()) {
		version := must(schema.ParseGroupVersion(list.GroupVersion))
		for _, resource := range list.APIResources {
			if !slices.Contains(resource.Verbs, "patch") {
				continue
			}
			kind := parser.Type(version.WithKind(resource.Kind))
			if kind == nil {
				t.Fatalf("%s has no type", resource.Kind)
			}
			objects := must(client.Resource(version.WithResource(resource.Name)).List(t.Context(), metav1.ListOptions{}))
			for _, object := range objects.Items {
				count++
				if _, err := kind.FromUnstructured(object.Object); err != nil {
					t.Errorf("%s %s: %v", resource.Kind, object.GetName(), err)
				}
			}
		}
	}
	if count == 0 {
		t.Fatal("the cluster has no objects")
	}
}
