package site

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// buildClassSite returns the site of an exam with a secret, for the students ann and bob.
func buildClassSite(t *testing.T, folder string, engine *wasmEngine) (*SiteOptions, map[string][]byte) {
	t.Helper()
	exam, class := filepath.Join(folder, "exam.yaml"), filepath.Join(folder, "class.csv")
	require.NoError(t, os.WriteFile(class, []byte("id\nann\nbob\n"), 0o644))
	require.NoError(t, os.WriteFile(exam, []byte("ksim: 1\nexam: final\nsecret: 6f1c0d9e5b7a48c3a2e1\nminutes: 90\n"+
		"drills: [{drill: node-repair, points: 7}, {drill: stuck-terminating, points: 3}]\n"), 0o644))
	o := &SiteOptions{ClassListPath: class, builtEngine: engine, writesToFolder: true}
	names, err := o.expandArgs(quietExecutor(), []string{exam})
	require.NoError(t, err)
	files, err := o.build(quietExecutor(), names)
	require.NoError(t, err)
	return o, files
}

func TestNoFileOfAClassSiteLeadsToAnotherStudentsPages(t *testing.T) {
	folder := t.TempDir()
	o, files := buildClassSite(t, folder, &wasmEngine{})
	ann := o.personalExams[0]
	for name, text := range files { // any order: each file is checked independently
		assert.NotContains(t, string(text), "6f1c0d9e5b7a48c3a2e1", name)
		assert.NotContains(t, string(text), "stuck-terminating", name)
		if !strings.HasPrefix(name, ann.Path) {
			assert.NotContains(t, name+string(text), filepath.Base(ann.Path), name)
		}
	}
	assert.Contains(t, string(files[ann.Drills[1].Path+"/index.html"]), "has burned down")
	var links bytes.Buffer
	require.NoError(t, o.writeExamLinks(&links))
	assert.Contains(t, links.String(), "id,link\nann,"+ann.Path+"/index.html\nbob,")

	public := filepath.Join(folder, "public")
	require.NoError(t, writeSite(public, files))
	require.DirExists(t, filepath.Join(public, ann.Path))
	require.NoError(t, writeSite(public, map[string][]byte{"index.html": {}}))
	assert.NoDirExists(t, filepath.Join(public, ann.Path), "the pages of an older exam are removed")
}
