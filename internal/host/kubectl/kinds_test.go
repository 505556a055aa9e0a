package kubectl

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/api"
)

// kindsNotFetched gives the reason why Dump leaves out each kind that the code for dumps mentions.
var kindsNotFetched = map[string]string{
	"secrets": "confidential", "configmaps": "may be confidential; see systemConfigMaps",
	"serviceaccounts": "made up from the pods",
	"events":          "recreated by the copy", "leases": "recreated by the copy", "volumeattachments": "recreated by the copy",
	"controllerrevisions": "numerous; getOldRevisions fetches the needed ones by name",
	"apiservices":         "affect only the deletion of namespaces",
	"networkpolicies":     "may refer to addresses that the copy does not have",
	"resourceclaims":      "not modelled", "podsecuritypolicies": "not modelled",
	"validatingadmissionpolicies": "fetched by getAdmissionPolicies", "mutatingadmissionpolicies": "fetched by getAdmissionPolicies",
}

func readSource(t *testing.T, path string) string {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

func TestEveryKindThatIsReadFromADumpIsFetched(t *testing.T) {
	var source strings.Builder
	for _, dir := range []string{"../../scenario/dump", "../../plan/whatif"} {
		files, err := filepath.Glob(dir + "/*.go")
		require.NoError(t, err)
		require.NotEmpty(t, files)
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") {
				source.WriteString(readSource(t, file))
			}
		}
	}
	for _, r := range api.Resources() {
		isRead := regexp.MustCompile(`(?i:api\.` + r.Plural + `)\b|v\d\.` + r.GVK.Kind + `\b`).MatchString(source.String())
		if isRead && kindsNotFetched[r.Plural] == "" {
			assert.Contains(t, slices.Concat(requiredKinds, optionalKinds), r.Plural)
		}
	}
}

func TestSuggestedCommandsListTheKindsThatAreFetched(t *testing.T) {
	// docs/whatif.md names these separately, to keep the command short.
	extra := []string{"replicationcontrollers", "runtimeclasses", "resourcequotas", "limitranges", "mutatingwebhookconfigurations",
		"validatingwebhookconfigurations"}
	kinds := slices.DeleteFunc(slices.Concat(requiredKinds, optionalKinds), func(kind string) bool { return slices.Contains(extra, kind) })
	want := strings.NewReplacer("poddisruptionbudgets", "pdb", "horizontalpodautoscalers", "hpa", "persistentvolumeclaims", "pvc",
		"persistentvolumes", "pv").Replace("kubectl get " + strings.Join(kinds, ","))
	command := regexp.MustCompile(`kubectl get nodes,pods,[a-z,]+`)
	for _, file := range []string{"cmd/ksim/whatif.go", "docs/whatif.md", "internal/ui/site/templates/home.html"} {
		assert.Equal(t, want, command.FindString(readSource(t, "../../../"+file)), file)
	}
}
