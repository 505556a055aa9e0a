package conformance

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/internal/thorough"
	"ksim/sim/api"
	"ksim/sim/api/fields"
	"ksim/simtest"
)

const workloads = `kubectl create deployment web --image nginx --replicas 2
kubectl set resources deployment web --requests cpu=100m
kubectl expose deployment web --port 80 --type NodePort
kubectl create pdb web --selector app=web --min-available 1
kubectl create job once --image busybox -- true
kubectl apply -f - <<'END'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: nginx}]}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
END
sleep 60`

// knownTooNew lists the fields that the simulated components need in every release. All came before v1.23. The list may only shrink.
var knownTooNew = []string{"Pod.status.containerStatuses[0].started", "Pod.status.podIPs[0].ip", "Service.spec.clusterIPs[0]",
	"Service.spec.ipFamilies[0]", "Service.spec.ipFamilyPolicy", "StatefulSet.status.availableReplicas"}

// The API server drops disabled fields only from what users write, so the simulated components must not write any.
func TestComponentsWriteOnlyTheFieldsOfTheirRelease(t *testing.T) {
	minors := []int{25}
	if thorough.FullSuiteEnabled() {
		minors = []int{14, 17, 19, 21, 23, 25, 27, 29, 31, 33, 35}
	}
	for _, minor := range minors {
		t.Run(fmt.Sprint("v1.", minor), func(t *testing.T) {
			t.Parallel()
			cluster := simtest.Start(t, simtest.Options{Scenario: "playground", Speed: simtest.OnDemand,
				Set: []string{fmt.Sprint("kubernetes=v1.", minor)}})
			cluster.Run(workloads)
			var list struct{ Items []json.RawMessage }
			text := cluster.Run("kubectl get pods,services,endpoints,nodes,namespaces,pv,pvc,deployments.v1.apps,replicasets.v1.apps," +
				"statefulsets.v1.apps,daemonsets.v1.apps,jobs --all-namespaces -o json 2>/dev/null")
			require.NoError(t, json.Unmarshal([]byte(text), &list))
			require.NotEmpty(t, list.Items)
			var tooNew []string
			for _, item := range list.Items {
				var kind metav1.TypeMeta
				require.NoError(t, json.Unmarshal(item, &kind))
				stored := api.ResourceByKind(kind.Kind).New()
				require.NoError(t, json.Unmarshal(item, stored))
				kept := stored.DeepCopyObject()
				fields.DropDisabled(kept, minor)
				for _, difference := range differentFields(asMap(t, kept), asMap(t, stored)) {
					path, _, _ := strings.Cut(difference, ":")
					if !slices.Contains(knownTooNew, kind.Kind+path) {
						tooNew = append(tooNew, kind.Kind+path)
					}
				}
			}
			slices.Sort(tooNew)
			assert.Empty(t, slices.Compact(tooNew))
		})
	}
}

func asMap(t *testing.T, obj runtime.Object) map[string]any {
	converted, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	require.NoError(t, err)
	return converted
}
