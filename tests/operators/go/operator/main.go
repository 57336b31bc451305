// An operator on controller-runtime, with leader election and a webhook. It copies each Greeting to a ConfigMap.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

func newGreeting() *unstructured.Unstructured {
	greeting := &unstructured.Unstructured{}
	greeting.SetAPIVersion("go.steersman.test/v1")
	greeting.SetKind("Greeting")
	return greeting
}

type reconciler struct{ client.Client }

func (r reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	greeting := newGreeting()
	if err := r.Get(ctx, request.NamespacedName, greeting); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	text, _, _ := unstructured.NestedString(greeting.Object, "spec", "text")
	copied := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: request.Namespace, Name: request.Name}}
	_, err := ctrl.CreateOrUpdate(ctx, r, copied, func() error {
		copied.Data = map[string]string{"text": text}
		return ctrl.SetControllerReference(greeting, copied, r.Scheme())
	})
	if err != nil {
		return ctrl.Result{}, err
	}
	greeting.Object["status"] = map[string]any{"by": os.Getenv("HOSTNAME")}
	return ctrl.Result{}, r.Status().Update(ctx, greeting)
}

// admit refuses an empty text, and labels all other Greetings.
func admit(_ context.Context, request admission.Request) admission.Response {
	greeting := newGreeting()
	if err := json.Unmarshal(request.Object.Raw, greeting); err != nil {
		return admission.Errored(400, err)
	}
	if text, _, _ := unstructured.NestedString(greeting.Object, "spec", "text"); text == "" {
		return admission.Denied("a greeting needs a text")
	}
	greeting.SetLabels(map[string]string{"admitted": "yes"})
	changed, err := json.Marshal(greeting)
	if err != nil {
		return admission.Errored(500, err)
	}
	return admission.PatchResponseFromRaw(request.Object.Raw, changed)
}

func main() {
	ctrl.SetLogger(zap.New())
	manager, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{LeaderElection: true, LeaderElectionID: "greetings"})
	if err != nil {
		log.Fatal(err)
	}
	manager.GetWebhookServer().Register("/admit", &admission.Webhook{Handler: admission.HandlerFunc(admit)})
	builder := ctrl.NewControllerManagedBy(manager).For(newGreeting()).Owns(&corev1.ConfigMap{})
	if err := builder.Complete(reconciler{manager.GetClient()}); err != nil {
		log.Fatal(err)
	}
	log.Fatal(manager.Start(ctrl.SetupSignalHandler()))
}
