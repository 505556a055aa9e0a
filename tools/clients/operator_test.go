package clients

import (
	"context"
	"testing"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"ksim/simtest"
)

func newShop() *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "Shop"}}
}

// shopReconciler creates a Deployment of the requested size for each Shop, and reports the number of ready pods in the
// Shop's status.
type shopReconciler struct{ client.Client }

func (s shopReconciler) Reconcile(ctx context.Context, r reconcile.Request) (reconcile.Result, error) {
	shop := newShop()
	if err := s.Get(ctx, r.NamespacedName, shop); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: r.Name}}
	_, err := ctrl.CreateOrUpdate(ctx, s, d, func() error {
		if d.Spec.Selector == nil {
			labels := map[string]string{"shop": r.Name}
			d.Spec.Selector, d.Spec.Template.Labels = &metav1.LabelSelector{MatchLabels: labels}, labels
			d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "web", Image: "nginx"}}
		}
		d.Spec.Replicas = new(int32(shop.Object["size"].(int64)))
		return ctrl.SetControllerReference(shop, d, s.Scheme())
	})
	if err != nil {
		return reconcile.Result{}, err
	}
	shop.Object["status"] = map[string]any{"ready": int64(d.Status.ReadyReplicas)}
	return reconcile.Result{}, s.Status().Update(ctx, shop)
}

// runOperator runs one replica of the operator and restarts it whenever it loses its Lease, as a kubelet would.
func runOperator(t *testing.T, cluster *rest.Config) {
	for t.Context().Err() == nil {
		manager, err := ctrl.NewManager(cluster, ctrl.Options{LeaderElection: true, LeaderElectionID: "shops",
			LeaderElectionNamespace: "default", Metrics: server.Options{BindAddress: "0"},
			Controller: config.Controller{SkipNameValidation: new(true)}})
		if !assert.NoError(t, err) {
			return
		}
		err = ctrl.NewControllerManagedBy(manager).For(newShop()).Owns(&appsv1.Deployment{}).
			Complete(shopReconciler{manager.GetClient()})
		if !assert.NoError(t, err) {
			return
		}
		t.Log("a replica has ended:", manager.Start(t.Context()))
	}
}

// envtest installs a CRD, and two operator replicas elect a leader that creates a Deployment. The operator must keep
// working after a control plane node crashes, and the garbage collector must follow its owner references.
func TestAnOperatorSurvivesALostControlPlaneNode(t *testing.T) {
	ctrl.SetLogger(logr.Discard())
	c := simtest.Start(t, simtest.Options{Speed: 4})
	c.Setenv()
	cluster, err := (&envtest.Environment{CRDDirectoryPaths: []string{"testdata"}}).Start()
	require.NoError(t, err)
	ended := make(chan bool)
	for range 2 {
		go func() { runOperator(t, cluster); ended <- true }()
		t.Cleanup(func() { <-ended })
	}
	c.Run(`echo '{apiVersion: example.com/v1, kind: Shop, metadata: {name: books}, size: 2}' | kubectl apply -f -`)
	c.Run("kubectl wait shop books --for jsonpath={.status.ready}=2 --timeout 2m")
	assert.NotEmpty(t, c.Run("kubectl get lease shops -o jsonpath={.spec.holderIdentity}"))

	c.Run("fault crash cp-1")
	c.Run(`until kubectl patch shop books --type merge -p '{"size": 4}' --request-timeout 2s; do sleep 1; done`)
	c.Run(`timeout 600 bash -c 'until kubectl get shop books -o yaml --request-timeout 2s | grep "ready: 4"
		do sleep 1; done'`)

	c.Run("kubectl delete shop books; kubectl wait deployment books --for delete --timeout 2m")
}
