package validation

import (
	"testing"

	"github.com/stretchr/testify/assert"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
)

// The fast path in validateSubdomainName must accept exactly the names that apimachinery accepts.
func TestSubdomainNameMatchesLibrary(t *testing.T) {
	names := []string{""}
	for i := 0; len(names[i]) < 5; i++ {
		for _, letter := range []string{"a", "7", "-", ".", "A"} {
			names = append(names, names[i]+letter)
		}
	}
	for _, name := range names {
		assert.Equal(t, apivalidation.NameIsDNSSubdomain(name, false), validateSubdomainName(name, false), name)
	}
}
