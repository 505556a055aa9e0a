package phases

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/sim/cluster/spec"
)

func TestExtraFlagsReplaceDefaultsButNotEachOther(t *testing.T) {
	extra := []spec.Flag{{Name: "issuer", Value: "b"}, {Name: "issuer", Value: "c"}}
	assert.Equal(t, []string{"server", "--issuer=b", "--port=1", "--issuer=c"}, CommandLine("server", extra, "issuer=a", "port=1"))
}
