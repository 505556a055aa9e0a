package grading

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// enterFolderWith changes to a new folder with the given empty files.
func enterFolderWith(t *testing.T, files ...string) {
	t.Chdir(t.TempDir())
	for _, file := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, nil, 0o644))
	}
}

// TestEachRowHasTheFileThatCounts goes from the arguments to the rows. The files that end in .yaml are sessions that claim to
// be Ann's, unless they are called bob.yaml. The others are scripts.
func TestEachRowHasTheFileThatCounts(t *testing.T) {
	class := []rosterEntry{{ID: "ann"}, {ID: "bob"}}
	for _, test := range []struct {
		name              string
		class             []rosterEntry
		files, args, want string
	}{
		{"folders as arguments", class, "m/ann/x.yaml m/bob/x.yaml", "m/ann m/bob", "ann=m/ann/x.yaml bob=m/bob/x.yaml"},
		{"folders without a class list", nil, "m/ann/x.sh m/bob/x.sh", "m/ann m/bob/", "ann=m/ann/x.sh bob=m/bob/x.sh"},
		{"a folder and a file", nil, "m/ann/x.sh m/bob/x.sh", "m/ann m/bob/x.sh", "ann=m/ann/x.sh bob=m/bob/x.sh"},
		{"the name is further up", nil, "ann/w/x.sh bob/w/x.sh", "ann/w bob/w", "ann=ann/w/x.sh bob=bob/w/x.sh"},
		{"the only folder is nobody's", class, "ann/bob.sh", "ann", "bob=ann/bob.sh"},
		{"nor is a common one", class, "ann/a/bob.sh ann/b/ann.sh", "ann/a ann/b", "bob=ann/a/bob.sh ann=ann/b/ann.sh"},
		{"named twice", class, "s/ann.yaml", "s s/ann.yaml ./s", "ann=s/ann.yaml"},
		{"late", class, "l/ann.yaml l/late/ann-2.yaml", "l", "ann=l/ann.yaml ann=l/late/ann-2.yaml"},
		{"days", class, "mon/ann.yaml mon/bob.yaml fri/ann-2.yaml", "mon fri", "ann=fri/ann-2.yaml bob=mon/bob.yaml"},
		{"days without a class list", nil, "mon/ann.sh mon/bob.sh fri/ann-2.sh", "mon fri", "ann=fri/ann-2.sh bob=mon/bob.sh"},
		{"the later argument counts", class, "mon/ann.yaml fri/ann.yaml", "mon fri", "ann=fri/ann.yaml"},
		{"impostor beside a note", class, "x/ann.yaml x/from-bob.txt y/ann-2.yaml", ".", "ann=x/ann.yaml ann=y/ann-2.yaml bob=x/from-bob.txt"},
		{"an argument that contains a name", class, "planned/x/ann.yaml planned/y/ann-2.yaml t/bob.yaml", "planned t",
			"ann=planned/x/ann.yaml ann=planned/y/ann-2.yaml bob=t/bob.yaml"},
		{"students' folders and a late one", class, "m/ann/x.yaml m/bob/bob.yaml late/ann-2.yaml late/bob-2.sh", "m/ann m/bob late",
			"ann=late/ann-2.yaml bob=m/bob/bob.yaml"},
		{"numbered IDs", nil, "mon/t-1.sh mon/t-2.sh fri/t-3.sh", "mon fri", "t-1=mon/t-1.sh t-2=mon/t-2.sh t-3=fri/t-3.sh"},
		{"a tutor's folder", class, "tutor-bob/ann.yaml tutor-eva/bob.yaml", "tutor-bob tutor-eva",
			"ann=tutor-bob/ann.yaml bob=tutor-eva/bob.yaml"},
		{"dates", class, "12-18-2026/ann.yaml 01-08-2027/ann-2.yaml", "12-18-2026 01-08-2027", "ann=01-08-2027/ann-2.yaml"},
		{"notes in one of many folders", nil, "a/x.sh b/x.sh c/x.sh c/notes.txt", "a b c", "a=a/x.sh b=b/x.sh c=c/x.sh notes=c/notes.txt"},
		{"unknown order", class, "ann.yaml old/ann.yaml", ".", "ann=ann.yaml ann=old/ann.yaml"},
		{"impostor", class, "x/ann.yaml y/ann-2.yaml y/bob.yaml", ".", "ann=x/ann.yaml ann=y/ann-2.yaml bob=y/bob.yaml"},
		{"impostor on a platform", class, "ann.yaml eve_1234/ann-2.yaml", ".", "ann=ann.yaml ann=eve_1234/ann-2.yaml"},
		{"impostor in a section", nil, "s/x/ann.yaml s/y/ann-2.yaml t/bob.yaml", "s t",
			"ann=s/x/ann.yaml ann=s/y/ann-2.yaml bob=t/bob.yaml"},
		{"session before text", class, "ann/ann.yaml ann/notes.md ann/try-2.sh", ".", "ann=ann/ann.yaml"},
		{"script before text", class, "ann/ann.sh ann/notes.md", ".", "ann=ann/ann.sh"},
		{"numbered folders", class, "ann/9/ann-2.yaml ann/10/ann.yaml bob/bob.yaml", ".", "ann=ann/10/ann.yaml bob=bob/bob.yaml"},
		{"numbered files", class, "ann/try9.yaml ann/try10.yaml", ".", "ann=ann/try10.yaml"},
	} {
		t.Run(test.name, func(t *testing.T) {
			enterFolderWith(t, strings.Fields(test.files)...)
			found, err := collectSubmissions(strings.Fields(test.args))
			require.NoError(t, err)
			all := found.submissions
			require.NoError(t, (&Options{}).identifySubmitters(&cli.Streams{Getenv: os.Getenv}, test.class, all))
			for _, h := range all {
				h.Result = &drill.Result{}
				h.IsScript = filepath.Ext(h.File) != ".yaml"
				if !h.IsScript && filepath.Base(h.File) != "bob.yaml" {
					h.StudentInSession = "ann"
				}
				h.resolveAuthor(test.class)
			}
			reassignMisattributedFiles(all)
			var rows []string
			for _, h := range latestPerStudent(all) {
				rows = append(rows, h.Student+"="+filepath.ToSlash(h.File))
			}
			assert.ElementsMatch(t, strings.Fields(test.want), rows)
		})
	}
}

func TestHiddenFilesAreReportedUnlessToolsLeaveThem(t *testing.T) {
	enterFolderWith(t, "ann.yaml", ".cyd.yaml", ".late/bob.yaml", ".git/HEAD", ".DS_Store", "._ann.yaml", ".ann.yaml.7.part")
	found, err := collectSubmissions([]string{"."})
	require.NoError(t, err)
	assert.Len(t, found.submissions, 1)
	assert.Equal(t, []string{".cyd.yaml", ".late"}, found.hiddenPaths)
}

func TestALinkDoesNotHideAClassmatesFile(t *testing.T) {
	enterFolderWith(t, "bob/task/x.yaml", "ann/notes.txt")
	if err := os.Symlink(filepath.Join("..", "bob", "task"), filepath.Join("ann", "task")); err != nil {
		t.Skip("symbolic links are not available:", err)
	}
	found, err := collectSubmissions([]string{"ann/task/x.yaml", "bob/task/x.yaml"})
	require.NoError(t, err)
	assert.Len(t, found.submissions, 2)
}
