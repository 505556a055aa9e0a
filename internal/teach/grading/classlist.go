package grading

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"ksim/internal/ui/cli"
)

// rosterEntry is one student in a class list.
type rosterEntry struct {
	ID       string   `json:"-"`
	Name     string   `json:"name,omitempty"`
	Email    string   `json:"email,omitempty"`
	Section  string   `json:"section,omitempty"`
	otherIDs []string // additional IDs, such as a login name
}

// columnHeaders lists the accepted column names of class lists, normalized by normalizeHeader. ksim's own format uses
// id, name, email and section; the others come from Moodle, Canvas, Blackboard, Brightspace and Gradescope exports. If
// several columns match a field, the earliest name here wins.
var columnHeaders = struct{ id, name, firstName, lastName, email, section []string }{
	id: []string{"sisuserid", "id", "studentid", "idnumber", "studentidnumber", "studentnumber", "sid", "orgdefinedid",
		"username", "sisloginid", "login", "userid"}, // in Canvas, "id" is an internal number that students do not know
	name:      []string{"name", "fullname", "student", "studentname"},
	firstName: []string{"firstname", "givenname"},
	lastName:  []string{"lastname", "surname", "familyname"},
	email:     []string{"email", "emailaddress", "mail"},
	section:   []string{"section", "sections", "group", "groups"},
}

// normalizeHeader lowercases a column header and removes spaces and punctuation.
func normalizeHeader(heading string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsNumber(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

// readClassList reads a class list from a CSV file with a header row. It returns nil if the file name is empty, and
// otherwise at least one student.
func readClassList(file string) (class []rosterEntry, err error) {
	if file == "" {
		return nil, nil
	}
	rows, lines, err := readCSVRows(file)
	if err != nil {
		return nil, err
	}
	cells := func(row []string, columns ...string) (found []string) {
		for _, column := range columns {
			i := slices.IndexFunc(rows[0], func(heading string) bool { return normalizeHeader(heading) == column })
			if i >= 0 && i < len(row) && strings.TrimSpace(row[i]) != "" {
				found = append(found, strings.TrimSpace(row[i]))
			}
		}
		return found
	}
	first := func(row, columns []string) string { return append(cells(row, columns...), "")[0] }
	const inFolders = "identifier" // Moodle's internal number, which appears in folder names but is unknown to students
	if len(cells(rows[0], slices.Concat(columnHeaders.id, columnHeaders.email, []string{inFolders})...)) == 0 {
		return nil, fmt.Errorf(
			"%s:1:1: no column is called id. Give this heading to the column with the students' IDs. The first line is: %s",
			file, strings.Join(rows[0], ","))
	}
	if heading := repeatedIDHeading(rows[0]); heading != "" {
		return nil, fmt.Errorf("%s:1:1: two columns are called %s; rename the one that does not hold the students' IDs", file, heading)
	}
	isBrightspace := len(cells(rows[0], "orgdefinedid", "endoflineindicator")) > 0
	var classLines []int // the line of each student in class
	for i, row := range rows[1:] {
		line := lines[i+1]
		if len(row) > len(rows[0]) && !isBlank(row[len(rows[0]):]) {
			return nil, fmt.Errorf("%s: row %d: %d cells, but only %d headings; put a name that has a comma in quotes", file, line,
				len(row), len(rows[0]))
		}
		c := rosterEntry{Name: first(row, columnHeaders.name), Email: first(row, columnHeaders.email),
			Section: first(row, columnHeaders.section)}
		c.Name = cmp.Or(c.Name, strings.TrimSpace(first(row, columnHeaders.firstName)+" "+first(row, columnHeaders.lastName)))
		found := cells(row, columnHeaders.id...)
		if isBrightspace { // Brightspace prefixes IDs with #, so that spreadsheets keep their leading zeros.
			for j := range found {
				found[j] = strings.TrimPrefix(found[j], "#")
			}
			found = slices.DeleteFunc(found, func(id string) bool { return id == "" })
		}
		if len(found) == 0 && c.Email != "" {
			found = []string{c.Email}
		}
		for _, number := range cells(row, inFolders) {
			found = append(found, strings.TrimPrefix(number, "Participant "))
		}
		if len(found) == 0 && (isBlank(row) || isCanvasHeading(rows[0], c.Name)) {
			continue
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("%s: row %d: %s has no id", file, line, cmp.Or(c.Name, strconv.Quote(strings.Join(row, ","))))
		}
		c.ID, c.otherIDs = found[0], found[1:]
		if strings.Contains(c.ID+c.Name+c.Email, "\n") {
			return nil, fmt.Errorf("%s: row %d: an id, name or email address has several lines; is a closing quote missing?", file, line)
		}
		if other := slices.IndexFunc(class, func(other rosterEntry) bool { return sameName(other.ID, c.ID) }); other >= 0 {
			return nil, fmt.Errorf("%s: row %d: the id %q appears twice; row %d has %q", file, line, c.ID, classLines[other], class[other].ID)
		}
		class = append(class, c)
		classLines = append(classLines, line)
	}
	if len(class) == 0 {
		return nil, fmt.Errorf("%s: the class list has no students; want a row for each below the headings", file)
	}
	return class, nil
}

// repeatedIDHeading returns the first ID column heading that appears twice, or "" if there is none.
func repeatedIDHeading(headings []string) string {
	seen := map[string]bool{}
	for _, heading := range headings {
		name := normalizeHeader(heading)
		if seen[name] && slices.Contains(columnHeaders.id, name) {
			return heading
		}
		seen[name] = true
	}
	return ""
}

func isBlank(cells []string) bool { return strings.TrimSpace(strings.Join(cells, "")) == "" }

// isCanvasHeading reports whether a row without an ID is one in which a Canvas gradebook describes its assignments. name is the
// row's student name, which in such a row is "Points Possible" or empty.
func isCanvasHeading(headings []string, name string) bool {
	isCanvas := normalizeHeader(headings[0]) == "student" ||
		slices.ContainsFunc(headings, func(heading string) bool { return normalizeHeader(heading) == "sisloginid" })
	return name == "Points Possible" || isCanvas && name == ""
}

// ReadStudentIDs returns the IDs in a class list, each of which is a valid file name. There is at least one.
func ReadStudentIDs(file string) ([]string, error) {
	class, err := readClassList(file)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, student := range class {
		if err := cli.CheckStudentID(student.ID); err != nil {
			return nil, fmt.Errorf("%s: id: %w", file, err)
		}
		ids = append(ids, student.ID)
	}
	return ids, nil
}

// readCSVRows reads the rows of a CSV file, in the encodings and with the separators that spreadsheets use. It returns at
// least one row, and the line on which each begins. Empty lines are not rows.
func readCSVRows(file string) (rows [][]string, lines []int, err error) {
	if slices.Contains([]string{".xlsx", ".xls", ".ods", ".numbers"}, strings.ToLower(filepath.Ext(file))) {
		return nil, nil, fmt.Errorf("%s is a spreadsheet; save the class list as CSV", file)
	}
	list, err := cli.ReadFile(file, "a class list")
	if err != nil {
		return nil, nil, err
	}
	text := bytes.TrimPrefix(list.Data, []byte("\ufeff"))
	if !utf8.Valid(text) { // Excel on Windows writes Windows-1252
		text, err = charmap.Windows1252.NewDecoder().Bytes(text)
		if err != nil {
			return nil, nil, err
		}
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n")) // Excel's "CSV (Macintosh)" format ends lines with a bare CR
	table := csv.NewReader(bytes.NewReader(text))
	table.FieldsPerRecord = -1
	head, _, _ := bytes.Cut(text, []byte("\n"))
	table.Comma = guessSeparator(string(head))
	table.TrimLeadingSpace = table.Comma != '\t' // trimming would swallow the tab after an empty cell
	for {
		row, err := table.Read()
		if err == io.EOF {
			break
		}
		if err != nil { // With these reader settings, the only possible error is bad quoting.
			return nil, nil, fmt.Errorf(`%s: %v; put a cell that has quotes in quotes, and double those inside, as in "Robert ""Bob"" Lee"`,
				file, err)
		}
		line, _ := table.FieldPos(0)
		rows = append(rows, row)
		lines = append(lines, line)
	}
	if len(rows) == 0 {
		return nil, nil, fmt.Errorf("%s: the class list is empty", file)
	}
	return rows, lines, nil
}

// guessSeparator returns the separator of a CSV file: the one that divides its first line into the most known headings.
func guessSeparator(head string) rune {
	h := columnHeaders
	known := slices.Concat(h.id, h.name, h.firstName, h.lastName, h.email, h.section, []string{"identifier"})
	best, most := ',', -1
	for _, separator := range ",;\t" {
		if !strings.ContainsRune(head, separator) {
			continue
		}
		count := 0
		for heading := range strings.SplitSeq(head, string(separator)) {
			if slices.Contains(known, normalizeHeader(heading)) {
				count++
			}
		}
		if count > most {
			best, most = separator, count
		}
	}
	return best
}

// aliases returns the names that a session may use for the student: each ID, the email address, and its local part.
func (e *rosterEntry) aliases() []string {
	local, _, _ := strings.Cut(e.Email, "@")
	names := append([]string{e.ID, e.Email, local}, e.otherIDs...)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}
