package grading

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// testFile is a file path, the student named in its session, and the expected author.
type testFile struct{ file, namedInSession, wantAuthor string }

// resolveAuthors determines the authors of files as ksim grade does, checks them, and returns the submissions.
func resolveAuthors(t *testing.T, o *Options, class []rosterEntry, files ...testFile) []*submission {
	t.Helper()
	var all []*submission
	for _, f := range files {
		result := &drill.Result{Scenario: "small", Seed: drill.SeedForStudent(f.namedInSession, "small")}
		all = append(all, &submission{File: f.file, pathParts: pathElements(f.file), Result: result, StudentInSession: f.namedInSession})
	}
	s := &cli.Streams{Getenv: func(name string) string { return map[string]string{"OWNER": "octo-ann"}[name] }}
	if err := o.identifySubmitters(s, class, all); err != nil {
		panic(err)
	}
	for _, h := range all {
		h.resolveAuthor(class)
	}
	reassignMisattributedFiles(all)
	for i, h := range all {
		h.noteUnexpectedSeed(nil)
		assert.Equal(t, files[i].wantAuthor, h.Student, "%s, which names %q", files[i].file, files[i].namedInSession)
	}
	return all
}

// TestAuthorsAreInferredFromPaths covers each platform's file naming, and checks that honest students are not flagged.
func TestAuthorsAreInferredFromPaths(t *testing.T) {
	for _, files := range [][]testFile{
		{{"ann.yaml", "ann", "ann"}, {"Bob.yaml", "bob", "bob"}, {"cyd.sh", "", "cyd"}},
		{{"smith_4711_0815_ann-2.yaml", "ann", "ann"}},
		{{"in/ann/solution.yaml", "ann", "ann"}, {"in/Bob/solution.yaml", "bob", "bob"},
			{"in/cyd/Solution.yaml", "cyd", "cyd"}},
		{{"ann/week-1/ps1.yaml", "ann", "ann"}, {"bob/week-1/ps1.yaml", "bob", "bob"}}, // nbgrader's layout
		{{"in/ann/solution.yaml", "ann", "ann"}, {"in/bob/mine.yaml", "bob", "bob"}},
		{{"in/ann/solution.yaml", "ann", "ann"}}, // a single submission
		{{"Jose\u0301.yaml", "jos\u00e9", "jos\u00e9"}},
	} {
		for _, h := range resolveAuthors(t, &Options{}, nil, files...) {
			if h.StudentInSession != "" {
				assert.Empty(t, h.Notes, h.File)
			}
			assert.Empty(t, h.MismatchedSessionAuthor, h.File)
		}
	}
}

// TestSuspiciousSubmissionsAreFlagged covers a session typed by another student, and one with a hand-picked seed.
func TestSuspiciousSubmissionsAreFlagged(t *testing.T) {
	files := resolveAuthors(t, &Options{}, nil, testFile{"bob.yaml", "ann", "bob"}, testFile{"joanna.yaml", "ann", "joanna"})
	for _, h := range files {
		assert.Equal(t, "ann", h.MismatchedSessionAuthor)
		assert.Equal(t, "ann", h.IdenticalToStudent)
		assert.Contains(t, strings.Join(h.Notes, "\n"), "typed by ann, according to the session")
	}
	chosen := &submission{File: "ann.yaml", inferredSubmitter: "ann"}
	chosen.workerResult = workerResult{StudentInSession: "ann", Result: &drill.Result{Scenario: "small", Seed: 7}}
	chosen.resolveAuthor(nil)
	chosen.noteUnexpectedSeed(nil)
	assert.Contains(t, strings.Join(chosen.Notes, "\n"), "seed 7")
}

const testClassListCSV = "\ufeffID;Name;Email;Section\r\n4711;Ann Smith;ann.smith@example.edu;A\r\n0815;Bob Lee;bob@example.edu;B\r\n" +
	"123e45;Cyd Lee;cyd@example.edu;B\r\n"

// TestClassListMatchesStudents checks matching by ID, email address or name anywhere in a file's path.
func TestClassListMatchesStudents(t *testing.T) {
	file := filepath.Join(t.TempDir(), "class.csv")
	require.NoError(t, os.WriteFile(file, []byte(testClassListCSV), 0o644))
	class, err := readClassList(file)
	require.NoError(t, err)
	assert.Equal(t, rosterEntry{"4711", "Ann Smith", "ann.smith@example.edu", "A", []string{}}, class[0])
	files := resolveAuthors(t, &Options{}, class,
		testFile{"in/Ann Smith_99_assignsubmission_file/solution.yaml", "4711", "4711"},
		testFile{"in/leebob_4712_815_solution.yaml", "0815", "0815"},
		testFile{"in/CYD@example.edu/x.yaml", "123E45", "123e45"},
		testFile{"4711.yaml", "0815", "4711"}, testFile{"in/eve.yaml", "eve", "eve"})
	assert.Empty(t, files[0].Notes)
	assert.Equal(t, "A", files[0].Section)
	assert.Equal(t, "0815", files[3].IdenticalToStudent)
	assert.Contains(t, strings.Join(files[4].Notes, "\n"), "eve is not on the class list")

	// A session may name its student by email address or name as well as by ID. But each spelling has another variant.
	for _, claimedName := range []string{"ann.smith@example.edu", "Ann.Smith", "ann smith", "Ann Smith 2"} {
		h := resolveAuthors(t, &Options{}, class, testFile{"in/Ann Smith_99_file/x.yaml", claimedName, "4711"})[0]
		require.Len(t, h.Notes, 1, claimedName)
		assert.Contains(t, h.Notes[0], `that of the ID "`+claimedName+`", as recorded; the variant for 4711 has a different seed`)
		assert.Empty(t, h.IdenticalToStudent, claimedName)
	}
}

// TestThePlatformOutranksTheFileName has Ann name her upload after Bob, in the export of each platform.
func TestThePlatformOutranksTheFileName(t *testing.T) {
	class := []rosterEntry{{ID: "asmith", Name: "Ann Smith"}, {ID: "blee", Name: "Bob Lee"}}
	for _, prefixes := range [][2]string{
		{"Lab_asmith_attempt_2026-03-01-10-05-00_", "Lab_blee_attempt_2026-03-01-10-00-00_"},
		{"smithann_4711_99_", "leebob_4712_98_"},
		{"Ann Smith_11_assignsubmission_file_", "Bob Lee_12_assignsubmission_file_"},
		{"Ann Smith_11_assignsubmission_file/", "Bob Lee_12_assignsubmission_file/"},
		{"11-5 - Ann Smith - Mar 1, 2026 1005 AM - ", "12-5 - Bob Lee - Mar 1, 2026 1000 AM - "},
		{"in/lab-asmith/", "in/lab-blee/"},
	} {
		bob := testFile{prefixes[1] + "blee.yaml", "blee", "blee"}
		for _, chosen := range []string{"Bob Lee-9", "blee", "blee-2", prefixes[1] + "blee-9", "leebob_4712_98_blee", "blee/blee"} {
			ann := testFile{prefixes[0] + chosen + ".yaml", "blee", "asmith"}
			assert.Equal(t, "blee", resolveAuthors(t, &Options{}, class, ann, bob)[0].MismatchedSessionAuthor, ann.file)
		}
	}
	// A class list without logins cannot confirm Bob's file, but an imitated prefix does not take it from him.
	resolveAuthors(t, &Options{}, []rosterEntry{{ID: "0815", Name: "Bob Lee"}},
		testFile{"Lab_blee_attempt_2026-03-01-10-00-00_0815.yaml", "0815", "0815"},
		testFile{"Lab_asmith_attempt_2026-03-01-10-05-00_Bob Lee_12_assignsubmission_file_x.yaml", "0815", "0815"})
	// Without a class list, only the platform's part says who she is.
	resolveAuthors(t, &Options{}, nil, testFile{"Lab_blee_attempt_2026-03-01-10-00-00_blee.yaml", "blee", "blee"},
		testFile{"Lab_asmith_attempt_2026-03-01-10-05-00_blee-9.yaml", "blee", "Lab_asmith_attempt"})
}

// TestTheInstructorsFoldersBelongToNoStudent covers folders whose names happen to contain an ID.
func TestTheInstructorsFoldersBelongToNoStudent(t *testing.T) {
	class := []rosterEntry{{ID: "7"}, {ID: "ann"}, {ID: "bob"}}
	resolveAuthors(t, &Options{}, class, testFile{"group 7/ann.yaml", "ann", "ann"}, testFile{"group 8/bob.yaml", "bob", "bob"})
	resolveAuthors(t, &Options{}, class, testFile{"ann-grades/ann.yaml", "ann", "ann"}, testFile{"ann-grades/bob.yaml", "bob", "bob"})
}

// TestClassListsOfOtherProgramsAreRead covers the column headers of each platform and the encodings of spreadsheets.
func TestClassListsOfOtherProgramsAreRead(t *testing.T) {
	file := filepath.Join(t.TempDir(), "class.csv")
	for text, want := range map[string]rosterEntry{
		"Student ID,Full name,E-mail\n4711,Ann Smith,ann@example.edu\n": {ID: "4711", Name: "Ann Smith",
			Email: "ann@example.edu"},
		"First name,Last name,ID number,Email address\nAnn,Smith,4711,ann@example.edu\n": {ID: "4711", Name: "Ann Smith",
			Email: "ann@example.edu"},
		"First name,Last name,ID number,Email address\nAnn,Smith,,ann@example.edu\n": {ID: "ann@example.edu", Name: "Ann Smith",
			Email: "ann@example.edu"},
		"Identifier,Full name,Email address,Status\nParticipant 99,Ann Smith,a@example.edu,\n": {ID: "a@example.edu",
			Name: "Ann Smith", Email: "a@example.edu", otherIDs: []string{"99"}},
		"Student,ID,SIS User ID,SIS Login ID,Section,Quiz\n    Points Possible,,,,,10\n\"Smith, Ann\",12,4711,ann,A,9\n": {ID: "4711",
			Name: "Smith, Ann", Section: "A", otherIDs: []string{"12", "ann"}},
		"name\tsection\tid\temail\nAnn\t\t7\ta@example.edu\n":                     {ID: "7", Name: "Ann", Email: "a@example.edu"},
		"OrgDefinedId,Username,End-of-Line Indicator\n#0815,#ann,#\n":             {ID: "0815", otherIDs: []string{"ann"}},
		"Student,ID,Quiz\n,,Manual Posting\nAnn,7,\n,,\n":                         {ID: "7", Name: "Ann"},
		"id;name;Punkte (max. 10,0)\n7;Ann;9,5\n":                                 {ID: "7", Name: "Ann"},
		"LastName,FirstName,SIS Login ID,Quiz\n,,,Manual Posting\nLee,Ann,ann,\n": {ID: "ann", Name: "Ann Lee"},
		"id;\n7;\n":                      {ID: "7"},
		"id,name\r7,Ann\r":               {ID: "7", Name: "Ann"},
		"id;name\n7;J\xf6rg M\xfcller\n": {ID: "7", Name: "J\u00f6rg M\u00fcller"},
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		got, err := readClassList(file)
		require.NoError(t, err)
		require.Len(t, got, 1, text)
		want.otherIDs = append([]string{}, want.otherIDs...)
		assert.Equal(t, want, got[0], text)
	}
	for text, wrong := range map[string]string{"Matrikel,Name\n7,Ann\n": "The first line is: Matrikel,Name",
		"id,Vorname\n7,Ann\n,Bob\n": `row 3: ",Bob" has no id`, "name,id\nSmith, Ann,7\n": "row 2: 3 cells, but only 2 headings",
		"id,name,ID\n1,Ann,ann\n":         "two columns are called ID",
		"id\n\nann\n\nANN\n":              `row 5: the id "ANN" appears twice; row 3 has "ann"`,
		"id,name\n7,Robert \"Bob\" Lee\n": "put a cell that has quotes in quotes",
		"id,name\n7,\"Ann\n8,Bob\"\n":     "row 2: an id, name or email address has several lines",
		"id,name\n,Ann\n":                 "row 2: Ann has no id", "id\nann\nAnn\n": "appears twice",
		"": "is empty", "id,name\n": "has no students"} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		_, err := readClassList(file)
		assert.ErrorContains(t, err, wrong, text)
	}
	_, err := readClassList("class.xlsx")
	assert.ErrorContains(t, err, "save the class list as CSV")
}

// TestStudentsWithSameNameAreReported checks that the instructor is told about the ambiguity and how to resolve it.
func TestStudentsWithSameNameAreReported(t *testing.T) {
	class := []rosterEntry{{ID: "4711", Name: "Ann Smith", otherIDs: []string{"98"}},
		{ID: "4714", Name: "Ann Smith", otherIDs: []string{"99"}}, {ID: "0815", Name: "Bob Lee"}}
	h := resolveAuthors(t, &Options{}, class, testFile{"in/Ann Smith_7_file/x.yaml", "ann", "ann"})[0]
	assert.Equal(t, []string{"2 students are called Ann Smith: 4711 and 4714. Rename the file to the ID of the right one, " +
		"as in 4711.yaml"}, h.Notes)
	missing := missingSubmissions(class, []*submission{h}, &scenario.Scenario{})
	require.Len(t, missing, 3)
	assert.Contains(t, missing[0].Error, "Ann Smith_7_file")
	assert.Equal(t, noSubmissionError, missing[2].Error)
	for _, clear := range []testFile{{"in/Ann Smith_7_file/4714.yaml", "ann", "4714"},
		{"in/Ann Smith_99_file/x.yaml", "4714", "4714"}, {"in/Ann Smith_7_file/x.yaml", "4714", "4714"}} {
		assert.Equal(t, "4714", resolveAuthors(t, &Options{}, class, clear)[0].ID)
	}
	h = resolveAuthors(t, &Options{}, class, testFile{"in/Bob Lee_7_file/4711.yaml", "4711", "0815"})[0]
	assert.Equal(t, "4711", h.MismatchedSessionAuthor, "a student chooses the name of the file, and the platform that of the folder")
}

func TestSimilarNamesDoNotSwapStudents(t *testing.T) {
	namesakes := []rosterEntry{{ID: "ann.lee", Name: "Ann Lee"}, {ID: "ann.lee.2", Name: "Ann Lee"}}
	resolveAuthors(t, &Options{}, namesakes, testFile{"ann.lee.sh", "", "ann.lee"}, testFile{"ann.lee.2.sh", "", "ann.lee.2"},
		testFile{"ann.lee-3.sh", "", "ann.lee"}, testFile{"Ann Lee_7_assignsubmission_file/x.yaml", "ann.lee", "ann.lee"})

	logins := []rosterEntry{{ID: "martin"}, {ID: "mweber"}}
	paul := testFile{"Paul Martin_11_assignsubmission_file/martin.yaml", "martin", "martin"}
	for _, name := range []string{"mweber", "solution"} {
		resolveAuthors(t, &Options{}, logins, paul, testFile{"Martin Weber_12_assignsubmission_file/" + name + ".yaml", "mweber", "mweber"})
	}
	impostor := resolveAuthors(t, &Options{}, logins, paul, testFile{"Martin Weber_12_assignsubmission_file/martin-2.yaml", "martin", "martin"})
	assert.Len(t, latestPerStudent(impostor), 2, "a classmate must not replace Paul's file")

	resolveAuthors(t, &Options{}, []rosterEntry{{ID: "ann"}, {ID: "jones"}}, testFile{"Ann Smith_1_assignsubmission_file/lab.sh", "", "ann"},
		testFile{"Ann Jones_2_assignsubmission_file/jones.sh", "", "jones"})
	attempts := resolveAuthors(t, &Options{}, logins, testFile{"1-5 - Martin Weber - Dec 1, 2026 900 AM/martin.sh", "", "martin"},
		testFile{"1-5 - Martin Weber - Dec 2, 2026 900 AM/martin.sh", "", "martin"}, testFile{"2-5 - Paul Martin - Dec 1, 2026 900 AM/p.sh", "", "p"})
	assert.Len(t, latestPerStudent(attempts), 2)

	accented := []rosterEntry{{ID: "martin", Name: "Paul Martin"}, {ID: "mm", Name: "Martin M\u00fcller"}}
	resolveAuthors(t, &Options{}, accented, testFile{"Martin Mu\u0308ller_12_assignsubmission_file/x.sh", "", "mm"})
}

func TestSomebodyWhoIsNotListedDoesNotReplaceAStudent(t *testing.T) {
	named := []rosterEntry{{ID: "lee", Name: "Bob Lee"}, {ID: "jose", Name: "Jos\u00e9 Garc\u00eda"}}
	const carol = "Carol Lee_77_assignsubmission_file"
	for file, author := range map[string]string{"x.sh": carol, "lee.sh": "Carol Lee"} { // any order: the cases are independent
		all := resolveAuthors(t, &Options{}, named, testFile{"Bob Lee_76_assignsubmission_file/x.sh", "", "lee"},
			testFile{carol + "/" + file, "", author})
		assert.Len(t, latestPerStudent(all), 2)
	}
	all := resolveAuthors(t, &Options{}, named, testFile{"Robert Lee_76_assignsubmission_file/x.sh", "", "lee"},
		testFile{"Jose Garcia_78_assignsubmission_file/x.sh", "", "jose"})
	assert.Contains(t, all[0].Notes, "submitted by Robert Lee according to the platform, but lee is Bob Lee on the class list")
	assert.NotContains(t, strings.Join(all[1].Notes, " "), "platform")

	numbered := []rosterEntry{{ID: "1"}, {ID: "2"}, {ID: "3"}}
	resolveAuthors(t, &Options{}, numbered, testFile{"2.sh", "", "2"}, testFile{"2-2.sh", "", "2"}, testFile{"carol-2.sh", "", "carol-2"})
	resolveAuthors(t, &Options{}, numbered, testFile{"lab-1.sh", "", "1"}, testFile{"lab-2.sh", "", "2"}, testFile{"3/lab.sh", "", "3"})
	all = resolveAuthors(t, &Options{}, numbered, testFile{"carol.sh", "", "carol"}, testFile{"carol-2.sh", "", "2"})
	assert.Contains(t, all[1].Notes, "carol-2.sh may be a later attempt of carol instead")
}

func TestFeedbackNamesAFatalFailure(t *testing.T) {
	result := &drill.Result{Max: 3, Examined: true, Harm: []drill.CriterionResult{{Name: "keeps the data", Fatal: true}}}
	s := &submission{Result: result}
	assert.Equal(t, `Not passed: 0 of 3 points. "keeps the data" failed, which is fatal.`, s.Feedback())
}

// TestPlatformMetadataIdentifiesSubmitter checks that the platform's metadata wins over a metadata file that the
// student included.
func TestPlatformMetadataIdentifiesSubmitter(t *testing.T) {
	root := t.TempDir()
	metadata := func(dir, email string) {
		require.NoError(t, os.MkdirAll(dir, 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "submission_metadata.json"), []byte(
			`{"id": 1, "users": [{"email": "`+email+`", "id": 1234, "name": "A Student"}], "previous_submissions": []}`), 0o644))
	}
	metadata(root, "ann@example.edu")
	metadata(filepath.Join(root, "submission"), "bob@example.edu")
	file := filepath.Join(root, "submission", "solution.yaml")
	o := &Options{Output: "gradescope"}
	assert.Empty(t, resolveAuthors(t, o, nil, testFile{file, "ann", "ann"})[0].Notes)
	assert.Equal(t, "bob", resolveAuthors(t, o, nil, testFile{file, "bob", "ann@example.edu"})[0].IdenticalToStudent)
	class := []rosterEntry{{ID: "4711", Email: "ann@example.edu"}}
	assert.Empty(t, resolveAuthors(t, o, class, testFile{file, "4711", "4711"})[0].Notes)
	assert.Empty(t, resolveAuthors(t, o, class, testFile{file, "ann@example.edu", "4711"})[0].Notes)
	resolveAuthors(t, &Options{Output: "classroom50"}, nil, testFile{"solution.yaml", "octo-ann", "octo-ann"})
}

// TestEveryFileOfAFolderIsListed covers per-student subfolders, and symlinks, which a student could point anywhere.
func TestEveryFileOfAFolderIsListed(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(folder, "Ann Smith_1_file", ".git"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "Ann Smith_1_file", "ann.yaml"), []byte("ls"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "Ann Smith_1_file", ".git", "HEAD"), nil, 0o644))
	for student, leads := range map[string]string{"eve": "/etc/passwd", "hal": "nowhere", "ida": "/dev/zero"} {
		require.NoError(t, os.Symlink(leads, filepath.Join(folder, student+".yaml")))
	}
	class := filepath.Join(folder, "class.csv")
	require.NoError(t, os.WriteFile(class, []byte("id\nann\n"), 0o644))
	collected, err := collectSubmissions([]string{folder}, "node-repair", class)
	require.NoError(t, err)
	found := collected.submissions
	require.Len(t, found, 4, "each student stands in the list")
	assert.Empty(t, found[0].Error)
	assert.Equal(t, []string{"Ann Smith_1_file", "ann"}, found[0].pathParts)
	for _, link := range found[1:] {
		assert.Contains(t, link.Error, "not a regular file")
	}
}

func TestNamesWithHyphensApostrophesAndAccentsAreMatched(t *testing.T) {
	class := []rosterEntry{{ID: "4711", Name: "Ann Smith"}, {ID: "4712", Name: "Ann Smith-Lee"}, {ID: "4713", Name: "José Müller"},
		{ID: "4714", Name: "Pat O'Neil"}}
	for _, file := range []testFile{
		{"Ann Smith-Lee_12_assignsubmission_file/4711.sh", "", "4712"},
		{"Ann Smith_11_assignsubmission_file/4712.sh", "", "4711"},
		{"smithleeann_76_100_solution.sh", "", "4712"},
		{"oneilpat_77_100_4711.sh", "", "4714"},
		{"oneilpat_4711_100_solution.sh", "", "4714"},
		{"mullerjose_78_100_solution.sh", "", "4713"},
	} {
		resolveAuthors(t, &Options{}, class, file, testFile{"other.sh", "", "other"})
	}
}
