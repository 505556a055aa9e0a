package packages

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRepositoryFindsOnlyItsOwnVersions(t *testing.T) {
	for repository, requests := range map[Repository]map[string]string{ // any order: each repository is checked independently
		36: {"1.36.0": "", "1.36.0-1.1": "1.36.0-1.1", "1.36.0-*": "1.36.0-1.1", "1.36.*": "1.36.0-1.1",
			"1.36.2-*": "1.36.2-1.1", "1.36.0-00": "", "1.35.0-1.1": "", "1.35.*": "", "1.99.0": "", "v1.36.0": "",
			"1.36": "", "1.36.0*": "1.36.0-1.1", "latest": ""},
		LegacyRepository: {"1.13.0": "", "1.13.0-00": "1.13.0-00", "1.28.2-*": "1.28.2-00", "1.28.3-*": "",
			"1.29.0-00": "", "1.24.0-1.1": ""},
	} {
		for request, want := range requests { // any order: each request is checked independently
			got, ok := repository.Find(request)
			assert.Equal(t, want, got, request)
			assert.Equal(t, want != "", ok, request)
		}
	}
}
