// cert-manager's install check against its own webhook. Both are libraries; the webhook's needs a test to run in.
package certmanager

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/cert-manager/cert-manager/pkg/util/cmapichecker"
	webhook "github.com/cert-manager/cert-manager/test/webhook"
	admission "k8s.io/api/admissionregistration/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
)

const name = "webhook.cert-manager.io"

func expect(t *testing.T, wanted error) {
	checker, err := cmapichecker.New(config.GetConfigOrDie(), "default")
	if err != nil {
		t.Fatal(err)
	}
	isReached := func(context.Context) (bool, error) {
		err = checker.Check(t.Context())
		return errors.Is(err, wanted) || err != nil && wanted != nil && errors.Is(cmapichecker.TranslateToSimpleError(err), wanted), nil
	}
	if wait.PollUntilContextTimeout(t.Context(), time.Second, time.Minute, true, isReached) != nil {
		t.Fatalf("the check says %v; expected %v", err, wanted)
	}
}

func TestWithoutDefinitions(t *testing.T) {
	expect(t, cmapichecker.ErrCertManagerCRDsNotFound)
}

func TestWithDefinitions(t *testing.T) {
	server, stop := webhook.StartWebhookServer(t, []string{"--kubeconfig", os.Getenv("KUBECONFIG")})
	defer stop()
	api := kubernetes.NewForConfigOrDie(config.GetConfigOrDie()).AdmissionregistrationV1()
	v1 := []string{"v1"}
	rules := []admission.RuleWithOperations{{
		Operations: []admission.OperationType{admission.Create},
		Rule:       admission.Rule{APIGroups: []string{"cert-manager.io"}, APIVersions: v1, Resources: []string{"*"}},
	}}
	expect(t, cmapichecker.ErrMutationWebhookMissing)

	_, err := api.MutatingWebhookConfigurations().Create(t.Context(), &admission.MutatingWebhookConfiguration{
		ObjectMeta: meta.ObjectMeta{Name: name},
		Webhooks: []admission.MutatingWebhook{{
			Name: name, Rules: rules, AdmissionReviewVersions: v1, SideEffects: new(admission.SideEffectClassNone),
			ClientConfig: admission.WebhookClientConfig{URL: new(server.URL + "/mutate"), CABundle: server.CAPEM},
		}},
	}, meta.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, cmapichecker.ErrValidatingWebhookMissing)

	_, err = api.ValidatingWebhookConfigurations().Create(t.Context(), &admission.ValidatingWebhookConfiguration{
		ObjectMeta: meta.ObjectMeta{Name: name},
		Webhooks: []admission.ValidatingWebhook{{
			Name: name, Rules: rules, AdmissionReviewVersions: v1, SideEffects: new(admission.SideEffectClassNone),
			ClientConfig: admission.WebhookClientConfig{URL: new(server.URL + "/validate"), CABundle: server.CAPEM},
		}},
	}, meta.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, nil)
}
