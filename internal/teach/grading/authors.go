package grading

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"ksim/internal/host/files"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// sameName reports whether two names are equal, ignoring case.
func sameName(a, b string) bool { return drill.SameStudent(a, b) }

func containsName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return sameName(other, name) })
}

// hasWord reports whether name contains word as a whole word. Platforms add their own text around a student's name.
func hasWord(name, word string) bool {
	name, word = norm.NFC.String(name), norm.NFC.String(word) // macOS stores file names in decomposed Unicode, so normalize before comparing
	found, err := regexp.MatchString(`(?i)(^|[^\pL\pN])`+regexp.QuoteMeta(word)+`($|[^\pL\pN])`, name)
	return err == nil && found && word != ""
}

// studentsNamedInPath returns the students that the parts of a path refer to. The outermost folder that names a student decides, because
// the platform names the folders while the student names the file. shared is the number of leading parts that all submissions have in
// common. Those are probably the instructor's own folders, and have no such precedence.
func studentsNamedInPath(class []rosterEntry, parts []string, shared int) []rosterEntry {
	for i, folder := range parts[:max(len(parts)-1, 0)] {
		found := matchStudents(class, []string{folder})
		if !platformPartPattern.MatchString(folder) {
			found = slices.DeleteFunc(found, func(c rosterEntry) bool { return i < shared || matchesOnlyByShortNumber(folder, c) })
		}
		if len(found) == 0 {
			continue
		}
		if fewer := matchStudents(found, parts[i+1:]); len(fewer) > 0 {
			return fewer
		}
		return found
	}
	return matchStudents(class, parts)
}

// shortNumberPattern matches numbers that are common in the names of folders.
var shortNumberPattern = regexp.MustCompile(`^\d{1,3}$`)

// matchesOnlyByShortNumber reports whether a folder matches a student only by a short number among other words. The folder
// "group 7" does not belong to the student with the ID 7.
func matchesOnlyByShortNumber(folder string, c rosterEntry) bool {
	hasOtherMatch := slices.ContainsFunc(c.aliases(), func(id string) bool {
		return sameName(id, folder) || hasWord(folder, id) && !shortNumberPattern.MatchString(id)
	})
	return !hasOtherMatch && !fileNameContainsPerson(folder, c.Name)
}

// sharedFolderCount returns how many leading folders the paths of all submissions have in common.
func sharedFolderCount(all []*submission) int {
	for i := 0; len(all) > 0; i++ {
		for _, h := range all {
			if i >= len(h.pathParts)-1 || h.pathParts[i] != all[0].pathParts[i] {
				return i
			}
		}
	}
	return 0
}

// matchStudents returns the students that the given names refer to. Stronger matches take precedence. Among equally strong matches, earlier
// entries in names win.
func matchStudents(class []rosterEntry, names []string) (found []rosterEntry) {
	for _, fits := range []func(c rosterEntry, name string) bool{
		func(c rosterEntry, name string) bool {
			return sameName(c.ID, name) || c.Email != "" && hasWord(name, c.Email) ||
				strings.ContainsAny(c.Name, " ,") && fileNameContainsPerson(name, c.Name)
		},
		func(c rosterEntry, name string) bool {
			return slices.ContainsFunc(c.aliases(), func(word string) bool { return hasWord(name, word) })
		},
		func(c rosterEntry, name string) bool { return fileNameContainsPerson(name, c.Name) },
	} {
		for _, name := range names {
			left := found
			if len(left) == 0 {
				left = class
			}
			if fewer := studentsMatching(left, name, fits); len(fewer) > 0 {
				found = fewer
			}
		}
		if len(found) == 1 {
			break
		}
	}
	return found
}

// studentsMatching returns the students that match a name according to fits.
func studentsMatching(class []rosterEntry, name string, fits func(c rosterEntry, name string) bool) (found []rosterEntry) {
	for _, c := range class {
		if fits(c, name) {
			found = append(found, c)
		}
	}
	if i := slices.IndexFunc(found, func(c rosterEntry) bool { return sameName(c.ID, name) }); i >= 0 {
		return found[i : i+1]
	}
	if person := personInFolder(name); person != "" { // The folder of Ann Smith-Lee does not belong to Ann Smith.
		exact := slices.DeleteFunc(slices.Clone(found), func(c rosterEntry) bool {
			return !fileNameContainsPerson(c.Name, person) || !fileNameContainsPerson(person, c.Name)
		})
		if len(exact) > 0 {
			return exact
		}
	}
	// prefer the longer ID: a file named ann-b-2 does not belong to ann
	return slices.DeleteFunc(slices.Clone(found), func(c rosterEntry) bool {
		return slices.ContainsFunc(found, func(other rosterEntry) bool {
			return !sameName(other.ID, c.ID) && hasWord(other.ID, c.ID) && hasWord(name, other.ID)
		})
	})
}

// fileNameContainsPerson reports whether a file name contains a person's name, such as "Ann Smith" in "Ann Smith_4711_file" (Moodle)
// or "smithann_4711_0815_ann" (Canvas).
func fileNameContainsPerson(file, person string) bool {
	words, fileWords := nameWords(person), nameWords(file)
	if len(words) == 0 {
		return false
	}
	if !slices.ContainsFunc(words, func(w string) bool { return !slices.Contains(fileWords, w) }) {
		return true
	}
	for i := range words { // Canvas joins the words, the family name first. That name may have several words.
		joined := strings.Join(words[i:], "") + strings.Join(words[:i], "")
		if slices.Contains(fileWords, joined) || canvasPrefixPattern.MatchString(file) && fileWords[0] == withoutAccents(joined) {
			return true
		}
	}
	return false
}

// canvasPrefixPattern matches what Canvas puts before the name of a file: the student's name, possibly without accents, and a number.
var canvasPrefixPattern = regexp.MustCompile(`^\pL+(_LATE)?_\d{2,}$`)

// nameWords splits a name into lower-case words of letters and digits.
func nameWords(name string) []string {
	return strings.FieldsFunc(drill.NormalizeStudentID(name), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) })
}

// withoutAccents turns müller into muller.
func withoutAccents(word string) string {
	return string(slices.DeleteFunc([]rune(norm.NFD.String(word)), func(r rune) bool { return unicode.Is(unicode.Mn, r) }))
}

// platformFolderPattern matches the names that Moodle and Brightspace give the folders of students.
var platformFolderPattern = regexp.MustCompile(`_\d+_assignsubmission_file_?$|^\d+-\d+ - `)

// isStudentsFolder reports whether a folder on the command line is clearly a student's, as in submissions/*, and not the
// instructor's own, such as late or tutor-max.
func isStudentsFolder(class []rosterEntry, folder string) bool {
	if platformFolderPattern.MatchString(folder) {
		return true
	}
	return slices.ContainsFunc(class, func(c rosterEntry) bool {
		if sameName(c.ID, folder) || c.Name != "" && sameName(c.Name, folder) {
			return true
		}
		// A folder named 7 is more likely a week or a group than the student who has that number as an alias.
		return containsName(c.aliases(), folder) && !shortNumberPattern.MatchString(folder)
	})
}

// genericFileNames are names of files, without extension, that cannot be a student's ID.
var genericFileNames = []string{"solution", "submission", "answer", "answers", "session", "commands"}

// argumentsShareAFileName reports whether every folder on the command line has a file of the same name, so that only the folders tell the
// students apart. If there are only two folders, they must contain no other files, because the second folder may just hold one student's
// late attempt.
func argumentsShareAFileName(all []*submission) bool {
	arguments := map[string]bool{}
	argumentsByName := map[string]map[string]bool{}
	for _, h := range all {
		argument, name := filepath.Join(h.argFolderNames...), filepath.Base(h.File)
		arguments[argument] = true
		if argumentsByName[name] == nil {
			argumentsByName[name] = map[string]bool{}
		}
		argumentsByName[name][argument] = true
	}
	for _, having := range argumentsByName { // any order: one such name is enough
		if len(having) == len(arguments) && (len(arguments) > 2 || len(argumentsByName) == 1) {
			return true
		}
	}
	return false
}

// argumentsHaveOnlyGenericNames reports whether at least two folders on the command line have only submissions with names such as
// solution.yaml, so that only the folders tell those students apart.
func argumentsHaveOnlyGenericNames(all []*submission) bool {
	var generic, named []int
	for _, h := range all {
		name, _ := splitAttemptNumbers(h.pathParts[len(h.pathParts)-1])
		switch {
		case h.folderArgPosition == 0 || !h.hasSubmissionExtension():
		case len(h.pathParts) == 1 && containsName(genericFileNames, name):
			generic = append(generic, h.folderArgPosition)
		default:
			named = append(named, h.folderArgPosition)
		}
	}
	generic = slices.DeleteFunc(generic, func(argument int) bool { return slices.Contains(named, argument) })
	return len(slices.Compact(generic)) > 1
}

// identifySubmitters determines who handed in each file, from all evidence except the session itself.
func (o *Options) identifySubmitters(s *cli.Streams, class []rosterEntry, all []*submission) error {
	onlyFoldersDiffer := class == nil && (argumentsShareAFileName(all) || argumentsHaveOnlyGenericNames(all))
	for _, h := range all {
		if onlyFoldersDiffer || slices.ContainsFunc(h.argFolderNames, func(folder string) bool { return isStudentsFolder(class, folder) }) {
			h.pathParts = slices.Concat(h.argFolderNames, h.pathParts)
		}
	}
	shared := sharedFolderCount(all)
	contested := ambiguousStudentIDs(class, all)
	for _, h := range all {
		// Do not match a student by an ID that occurs in several people's folder names, unless the file name has it too.
		known := slices.DeleteFunc(slices.Clone(class), func(c rosterEntry) bool {
			isContested := contested[c.ID] && h.nameOnPlatform() != "" && !hasWord(h.pathParts[len(h.pathParts)-1], c.ID)
			return isContested || h.isOutrankedAsFileOf(c, all)
		})
		h.inferredSubmitter = distinguishingPathName(h, all)
		first, _ := splitAttemptNumbers(h.inferredSubmitter)
		if strings.HasSuffix(h.inferredSubmitter, ")") || slices.ContainsFunc(all, func(other *submission) bool {
			return sameName(other.pathParts[len(other.pathParts)-1], first)
		}) {
			h.inferredSubmitter = first
		}
		if at := findStudent(class, h.inferredSubmitter); at >= 0 && h.nameOnPlatform() != "" && h.isOutrankedAsFileOf(class[at], all) {
			h.inferredSubmitter = h.nameOnPlatform()
		}
		if o.Output == "gradescope" {
			users, err := gradescopeUsers(h.File)
			if err != nil {
				return err
			}
			if len(users) > 0 {
				h.inferredSubmitter, h.pathParts = users[0].Email, nil
				for _, user := range users {
					login, _, _ := strings.Cut(user.Email, "@")
					h.pathParts = append(h.pathParts, user.Email, user.Name)
					h.platformIDs = append(h.platformIDs, user.Email, login)
				}
			}
		} else if owner := s.Getenv("OWNER"); o.Output == "classroom50" && owner != "" {
			h.inferredSubmitter, h.pathParts = owner, []string{owner}
			h.platformIDs = []string{owner}
		}
		if h.platformIDs != nil {
			h.candidateStudents = matchStudents(class, h.pathParts)
		} else {
			h.candidateStudents = studentsNamedInPath(known, h.pathParts, shared)
			stem, _ := splitAttemptNumbers(h.pathParts[len(h.pathParts)-1])
			if len(h.candidateStudents) == 1 && h.namesOnlyByAttemptNumber(h.candidateStudents[0]) && h.hasSibling(stem, all) {
				h.addNote("%s may be a later attempt of %s instead", filepath.Base(h.File), stem)
			}
		}
		if len(h.candidateStudents) == 1 {
			h.inferredSubmitter = h.candidateStudents[0].ID
		}
		if last := len(h.pathParts) - 1; last > shared {
			uncontested := slices.DeleteFunc(known, func(c rosterEntry) bool { return contested[c.ID] })
			h.identifyFolder(uncontested, h.pathParts[shared:last])
		}
	}
	return nil
}

// personInFolderPattern matches a folder that Moodle or Brightspace has named. One of its two groups is the person's full name.
var personInFolderPattern = regexp.MustCompile(`^(.+?)_\d+_assignsubmission_file_?$|^\d+-\d+ - (.+?)(?: - .*)?$`)

// nameOnPlatform returns the full name that Moodle or Brightspace has put into a submission's path, or "".
func (s *submission) nameOnPlatform() string {
	for _, part := range s.pathParts {
		if person := personInFolder(part); person != "" {
			return person
		}
	}
	return ""
}

// personInFolder returns the full name that Moodle or Brightspace has put into the name of a folder, or "".
func personInFolder(folder string) string {
	if groups := personInFolderPattern.FindStringSubmatch(folder); groups != nil {
		return groups[1] + groups[2]
	}
	return ""
}

// ambiguousStudentIDs returns the IDs of the students who are listed without a name, and whose ID is a word in the names of several
// people on the platform, as "martin" is in "Martin Weber" and "Paul Martin".
func ambiguousStudentIDs(class []rosterEntry, all []*submission) map[string]bool {
	contested := map[string]bool{}
	for _, c := range class {
		var people []string
		for _, h := range all {
			name := h.nameOnPlatform()
			if c.Name != "" || !hasWord(name, c.ID) || containsName(people, name) {
				continue
			}
			if len(matchStudents(class, []string{name})) == 1 { // Skip names that match several students: they are already ambiguous.
				people = append(people, name)
			}
		}
		contested[c.ID] = len(people) > 1
	}
	return contested
}

// isOutrankedAsFileOf reports whether the submission has at best a doubtful claim to be a student's, while another one clearly is theirs. It
// must not replace that one.
func (s *submission) isOutrankedAsFileOf(c rosterEntry, all []*submission) bool {
	person := s.nameOnPlatform()
	if person == "" {
		return s.namesOnlyByAttemptNumber(c) && s.hasSibling(c.ID, all)
	}
	// The folder of Carol Lee is not that of Bob Lee, although his ID is "lee".
	mentionsID := func(id string) bool {
		return slices.ContainsFunc(s.pathParts, func(part string) bool { return hasWord(part, id) })
	}
	isClearlyTheirs := func(other *submission) bool {
		if name := other.nameOnPlatform(); name != "" {
			return fullNamesAgree(name, c.Name)
		}
		return len(other.pathParts) > 0 && sameName(other.pathParts[len(other.pathParts)-1], c.ID)
	}
	return fullNamesDiffer(person, c.Name) && slices.ContainsFunc(c.aliases(), mentionsID) && slices.ContainsFunc(all, isClearlyTheirs)
}

// namesOnlyByAttemptNumber reports whether the path matches a student only by the number at its end. The 2 in carol-2 may count Carol's
// attempts, and only happen to be somebody's ID.
func (s *submission) namesOnlyByAttemptNumber(c rosterEntry) bool {
	last := len(s.pathParts) - 1
	first, numbers := splitAttemptNumbers(s.pathParts[last])
	isID := func(number int) bool { return strconv.Itoa(number) == c.ID }
	return slices.ContainsFunc(numbers, isID) && len(matchStudents([]rosterEntry{c}, append(s.pathParts[:last:last], first))) == 0
}

// hasSibling reports whether the submission's folder has a file of the given name, whatever its extension.
func (s *submission) hasSibling(name string, all []*submission) bool {
	last := len(s.pathParts) - 1
	wanted := append(s.pathParts[:last:last], name)
	return slices.ContainsFunc(all, func(other *submission) bool { return slices.Equal(other.pathParts, wanted) })
}

// fullNamesDiffer reports whether two full names seem to be those of two people. A single word is not a full name.
func fullNamesDiffer(a, b string) bool {
	return len(nameWords(a)) > 1 && len(nameWords(b)) > 1 && !fullNamesAgree(a, b)
}

// fullNamesAgree reports whether one of two names contains the other, whatever their accents and punctuation.
func fullNamesAgree(a, b string) bool {
	a, b = withoutAccents(a), withoutAccents(b)
	return fileNameContainsPerson(a, b) || fileNameContainsPerson(b, a) || strings.Join(nameWords(a), "") == strings.Join(nameWords(b), "")
}

// identifyFolder records the folder that distinguishes a submission from the others, and whether the class list identifies its owner.
func (s *submission) identifyFolder(class []rosterEntry, folders []string) {
	if i := slices.IndexFunc(folders, platformPartPattern.MatchString); i >= 0 {
		folders = folders[i : i+1] // the folders inside this one were named by the student
	}
	s.folderOwnerIsOnRoster = len(matchStudents(class, folders[:1])) == 1
	if len(matchStudents(class, folders)) != 1 {
		s.folder = folders[0]
		// Brightspace creates a timestamped folder for each attempt, so strip the timestamp.
		if at := brightspaceTimePattern.FindStringSubmatchIndex(s.folder); at != nil {
			s.folder = strings.TrimSuffix(s.folder[:at[2]], " - ")
		}
	}
}

// distinguishingPathName returns a file's name or, if other folders contain files with that name, the innermost folder name
// that tells them apart.
func distinguishingPathName(h *submission, all []*submission) string {
	last := len(h.pathParts) - 1
	first, _ := splitAttemptNumbers(h.pathParts[last])
	for up := range h.pathParts {
		name := h.pathParts[last-up]
		if !slices.ContainsFunc(all, func(other *submission) bool {
			end := len(other.pathParts) - 1
			if end < up || slices.Equal(other.pathParts[:end], h.pathParts[:last]) {
				return false
			}
			otherFirst, _ := splitAttemptNumbers(other.pathParts[end])
			return sameName(other.pathParts[end-up], name) || up == 0 && sameName(otherFirst, first)
		}) {
			return name
		}
	}
	return h.pathParts[last]
}

// gradescopeUsers reads who submitted a file (gradescope-autograders.readthedocs.io, "Submission Metadata"). Gradescope
// puts its metadata file next to the submission folder. Students can put a forged one inside, so the outermost file
// wins. A missing file is not an error, so that instructors can test the autograder locally.
func gradescopeUsers(file string) ([]rosterEntry, error) {
	path, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	for at, letter := range path { // visit each parent folder, outermost first
		beside := path[:at+1] + "submission_metadata.json"
		if letter != filepath.Separator {
			continue
		} else if info, err := os.Stat(beside); err != nil || !info.Mode().IsRegular() {
			continue
		}
		var submission struct{ Users []rosterEntry }
		text, err := os.ReadFile(beside)
		err = cmp.Or(err, json.Unmarshal(text, &submission))
		if err != nil {
			return nil, fmt.Errorf("%s:1:1: %s", beside, files.ErrorTextWithoutPath(err))
		}
		return submission.Users, nil
	}
	return nil, nil
}

// findStudent returns the class list index of the student that a session names, matching by primary ID, then by alias,
// then by a unique full name. It returns -1 if there is no match.
func findStudent(class []rosterEntry, called string) int {
	for _, is := range []func(c rosterEntry) bool{
		func(c rosterEntry) bool { return sameName(c.ID, called) },
		func(c rosterEntry) bool { return containsName(c.aliases(), called) },
		func(c rosterEntry) bool { return fileNameContainsPerson(called, c.Name) },
	} {
		if i := slices.IndexFunc(class, is); i >= 0 && !slices.ContainsFunc(class[i+1:], is) {
			return i
		}
	}
	return -1
}

// resolveAuthor determines whose session this is after it has been read, and adds a note if that is uncertain.
func (s *submission) resolveAuthor(class []rosterEntry) {
	claimedName := s.StudentInSession
	student := s.inferredSubmitter
	certain := len(s.candidateStudents) == 1
	listed := func(name string) int { return findStudent(class, name) }
	switch {
	case claimedName == "":
	case sameName(claimedName, student), listed(claimedName) >= 0 && listed(claimedName) == listed(student):
		if !certain {
			student = claimedName // use the student's own spelling
		}
	case listed(claimedName) >= 0 && s.pathMatchesStudent(class[listed(claimedName)]), listed(claimedName) < 0 && len(s.candidateStudents) > 1,
		!certain && slices.ContainsFunc(s.pathParts, func(name string) bool { return hasWord(name, claimedName) }):
		student = claimedName
	case !certain && listed(claimedName) >= 0 && listed(student) < 0:
		student = claimedName
		s.addNote("only the session itself claims to be by %s", claimedName)
	default:
		s.MismatchedSessionAuthor, s.IdenticalToStudent = printable.EscapeLine(claimedName), printable.EscapeLine(claimedName)
		s.addNote("typed by %s, according to the session", claimedName)
	}
	if at := listed(student); at >= 0 {
		student, s.rosterEntry = class[at].ID, class[at]
		if person := s.nameOnPlatform(); fullNamesDiffer(person, s.Name) {
			s.addNote("submitted by %s according to the platform, but %s is %s on the class list", person, student, s.Name)
		}
	} else if len(s.candidateStudents) > 1 {
		s.noteAmbiguousOwner()
	} else if class != nil {
		s.addNote("%s is not on the class list", student)
	}
	s.Student = printable.EscapeLine(student)
}

// reassignMisattributedFiles handles files that claim to be by a student who has a different folder of their own. Such a file is listed
// under the name of the folder that it is in, and not under that student.
func reassignMisattributedFiles(all []*submission) {
	for _, h := range all {
		isOwner := func(other *submission) bool {
			return other != h && sameName(other.Student, h.Student) && (other.isInOwnFolder() || other.folderOwnerIsOnRoster)
		}
		if h.folder == "" || h.isInOwnFolder() || !slices.ContainsFunc(all, isOwner) {
			continue
		}
		h.addNote("claims to be by %s, who has a folder of their own; it is listed under the name of its folder", h.Student)
		h.MismatchedSessionAuthor = h.Student
		h.Student = printable.EscapeLine(h.folder)
		h.rosterEntry = rosterEntry{}
	}
}

// isInOwnFolder reports whether the folder that sets a submission apart bears its student's name.
func (s *submission) isInOwnFolder() bool {
	return strings.Contains(drill.NormalizeStudentID(s.folder), drill.NormalizeStudentID(s.Student)) ||
		fileNameContainsPerson(s.folder, s.Name)
}

// pathMatchesStudent reports whether the submission's path matches the given student.
func (s *submission) pathMatchesStudent(c rosterEntry) bool {
	return slices.ContainsFunc(s.candidateStudents, func(other rosterEntry) bool { return other.ID == c.ID })
}

// noteAmbiguousOwner asks the instructor to rename a file whose name matches several students.
func (s *submission) noteAmbiguousOwner() {
	var ids []string
	s.Name = s.candidateStudents[0].Name
	for _, c := range s.candidateStudents {
		ids = append(ids, c.ID)
		if c.Name != s.Name {
			s.Name = ""
		}
	}
	what := "the file name matches " + layout.JoinTruncatedList(ids, 5)
	if s.Name != "" {
		what = fmt.Sprintf("%d students are called %s: %s", len(ids), s.Name, layout.JoinTruncatedList(ids, 5))
	}
	s.addNote("%s. Rename the file to the ID of the right one, as in %s%s", what, ids[0], filepath.Ext(s.File))
}

func (s *submission) addNote(format string, args ...any) {
	s.Notes = append(s.Notes, printable.EscapeLine(fmt.Sprintf(format, args...)))
}

// missingSubmissions returns a placeholder for each student in the class who submitted nothing.
func missingSubmissions(class []rosterEntry, all []*submission, scenario *scenario.Scenario) (missing []*submission) {
	for _, c := range class {
		if slices.ContainsFunc(all, func(h *submission) bool { return h.ID == c.ID }) {
			continue
		}
		none := workerResult{Result: drill.ZeroScoreResult(scenario, printable.EscapeLine(c.ID)), Error: noSubmissionError}
		for _, h := range all {
			if h.ID == "" && len(h.candidateStudents) > 1 && h.pathMatchesStudent(c) {
				none.Error = "this may be the student who submitted " + h.File
			}
		}
		missing = append(missing, &submission{workerResult: none, rosterEntry: c})
	}
	return missing
}

// noSubmissionError is the error text for students who submitted nothing.
const noSubmissionError = "nothing was submitted"
