package site

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"ksim/internal/host/files"
	"ksim/internal/report/story"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/grading"
	"ksim/internal/ui/cli"
)

// examFolder is the folder of the exam's page. Each student's own pages are in a folder inside it.
const examFolder = "exam"

// personalPagePattern matches the pages of one student. Their addresses are secret, so no other file of the site lists them.
var personalPagePattern = regexp.MustCompile(`^` + examFolder + `/[0-9a-f]{24}/`)

// examSheet is the template data for an exam's web page.
type examSheet struct {
	Name    string
	Minutes int
	Student string // whom the exam was drawn for; "" if it is for everybody
	Path    string // the folder of the exam's page
	Drills  []examSheetDrill
}

// examSheetDrill is a drill of an examSheet.
type examSheetDrill struct {
	Name, Title string
	Points      int
	Path        string         // the folder of the drill's page
	sealedDrill *scenarioEntry // nil if the drill is one of the site's public drills
}

// prepareExam prepares the data for the exam's pages. If the exam is an instructor's file with no secret and no randomly drawn drills, its
// drills are public, and prepareExam returns their names so that they get ordinary pages. Any other exam is published only in sealed form.
func (o *SiteOptions) prepareExam(work *cli.Executor) (publicDrills []string, err error) {
	file := o.examFile
	switch {
	case o.ClassListPath != "":
		return nil, o.prepareClassExam(work)
	case file == nil:
		return nil, nil
	case !file.IsLearnerCopy() && file.NeedsInstructorFile():
		file.WarnAboutCheatingRisks(work.Streams, false)
		sealed, err := file.Seal("")
		if err != nil {
			return nil, err
		}
		if file, err = cli.ParseExam(file.Path, sealed, true); err != nil {
			return nil, err
		}
	}
	o.exam = newExamSheet(file, examFolder)
	if !file.IsLearnerCopy() {
		for _, in := range file.NamedDrills {
			publicDrills = append(publicDrills, in.Word)
		}
	}
	return publicDrills, nil
}

// prepareClassExam draws and seals the exam of each student of the class.
func (o *SiteOptions) prepareClassExam(work *cli.Executor) error {
	file := o.examFile
	if file == nil || file.IsLearnerCopy() {
		return errors.New("--class: want the instructor's file of an exam, as in: ksim site public exam.yaml --class class.csv")
	}
	students, err := grading.ReadStudentIDs(o.ClassListPath)
	if err != nil {
		return err
	}
	file.WarnAboutCheatingRisks(work.Streams, true)
	if file.Secret == "" {
		work.PrintNote("warning: without a secret in %s, students can work out the addresses of each other's pages", file.Path)
	}
	copies, err := file.SealForClass(work, students)
	if err != nil {
		return err
	}
	for i, student := range students {
		sealed, err := cli.ParseExam(file.Path, copies[i], true)
		if err != nil {
			return err
		}
		o.personalExams = append(o.personalExams, newExamSheet(sealed, examFolder+"/"+file.PageToken(student)))
	}
	return nil
}

// newExamSheet returns the data for an exam's page. Each entry of the exam must name exactly one drill. path is the folder of the page.
func newExamSheet(file *cli.ExamFile, path string) *examSheet {
	sheet := &examSheet{Name: file.Name, Minutes: file.Minutes, Student: file.Student, Path: path}
	for i, entry := range file.Entries {
		in := file.NamedDrills[i]
		d := examSheetDrill{Name: in.Name, Title: cmp.Or(in.Title, in.Name), Points: entry.Points, Path: "drills/" + in.Name}
		if file.IsLearnerCopy() {
			fileName := in.Name + ".yaml"
			d.Path = path + "/" + in.Name
			d.sealedDrill = &scenarioEntry{Sealed: true, Task: drill.TaskForEveryStudent(in.Scenario),
				Files:     map[string]string{fileName: entry.LearnerCopy},
				RunRecord: &story.RunRecord{Name: in.Name, Title: d.Title, Source: fileName, Cluster: story.DescribeCluster(in.Spec)}}
		}
		sheet.Drills = append(sheet.Drills, d)
	}
	return sheet
}

// writeExam writes the exam's page, or those of each student.
func (w *siteWriter) writeExam() error {
	if w.exam != nil {
		return w.writeExamSheet(w.exam)
	}
	for _, sheet := range w.personalExams {
		if err := w.writeExamSheet(sheet); err != nil {
			return err
		}
	}
	if w.personalExams == nil {
		return nil
	}
	// This page also keeps web servers from listing the students' folders.
	return w.writePage("exam-by-link", pageData{Path: examFolder, Kind: "Drills", Title: "Exam: " + w.examFile.Name,
		About: "Each student has their own page. Open the link that your instructor has sent you."})
}

// writeExamSheet writes the page of an exam, and those of its sealed drills.
func (w *siteWriter) writeExamSheet(sheet *examSheet) error {
	for _, d := range sheet.Drills {
		if d.sealedDrill == nil {
			continue
		}
		page := pageData{Path: d.Path, Kind: "Drill", Title: d.Title, About: "A drill of the exam " + sheet.Name + ".",
			Data: d.sealedDrill, Exam: sheet}
		if err := w.writePage("drill", page); err != nil {
			return err
		}
	}
	return w.writePage("exam", pageData{Path: sheet.Path, Kind: "Drills", Title: "Exam: " + sheet.Name, Exam: sheet,
		About: "Repair each of these clusters. What you type is kept in this browser until you hand it in."})
}

// writeExamLinks writes each student's ID and the address of their page as CSV.
func (o *SiteOptions) writeExamLinks(w io.Writer) error {
	rows := [][]string{{"id", "link"}}
	for _, sheet := range o.personalExams {
		rows = append(rows, []string{sheet.Student, pageData{BaseURL: o.BaseURL}.publicURL(sheet.Path + "/index.html")})
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// removePersonalPages removes the students' pages that an earlier build left in the folder. They need separate handling
// because their addresses are secret, and so are not in the site's list of files.
func removePersonalPages(folder string) error {
	entries, _ := os.ReadDir(filepath.Join(folder, examFolder)) // the folder is missing if there is no older exam
	for _, entry := range entries {
		if personalPagePattern.MatchString(examFolder + "/" + entry.Name() + "/") {
			path := filepath.Join(folder, examFolder, entry.Name())
			if err := os.RemoveAll(path); err != nil {
				return fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
			}
		}
	}
	return nil
}
