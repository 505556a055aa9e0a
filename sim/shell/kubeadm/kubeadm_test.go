package kubeadm

import (
	"bytes"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"

	"ksim/sim/api"
	"ksim/sim/userland/program"
)

func TestForceBypassesOnlySkippablePolicyErrors(t *testing.T) {
	for _, test := range []struct {
		minor                int
		mandatory, skippable []string
		force                bool
		want                 string
	}{
		{36, nil, nil, false, ""},
		{36, nil, []string{"a"}, true, ""},
		{36, nil, []string{"a"}, false,
			"the version argument is invalid due to these errors:\n\n\t- a\n\nCan be bypassed if you pass the --force flag"},
		{13, []string{"a", "b"}, nil, true, "[upgrade/version] FATAL: the --version argument is invalid due to these fatal " +
			"errors:\n\n\t- a\n\t- b\n\nPlease fix the misalignments highlighted above and try upgrading again"},
	} {
		var out bytes.Buffer
		r := &invocation{Call: &program.Call{}, version: api.ReleaseOf(test.minor),
			flags: pflag.NewFlagSet("", pflag.ContinueOnError)}
		r.Stdout = &out
		r.flags.Bool("force", test.force, "")
		err := (&upgrade{r, r.version}).reportPolicyViolations(test.mandatory, test.skippable)
		if test.want == "" {
			assert.NoError(t, err)
		} else {
			assert.EqualError(t, err, test.want)
		}
	}
}
