package grading

import (
	"cmp"
	"slices"

	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// chooseExamDrills draws the drills for each readable submission. It runs in the main process, so it does not count toward a worker's CPU
// limit. That is safe because the only value that it takes from a session is the seed.
func chooseExamDrills(work *cli.Executor, exam *cli.ExamFile, all []*submission) error {
	return work.ForEachParallel(len(all), "exams", func(i int) error {
		h := all[i]
		if h.Error != "" {
			h.Seed = exam.SeedFor(h.Student)
			return nil
		}
		h.Seed = h.examSeed(exam)
		var err error
		if h.examDrillSlots, err = exam.ChooseSlotsForSeed(h.Seed); err != nil {
			result := h.Result
			h.setInternalError(err)
			h.Result = result
		}
		return nil
	})
}

// examSeed returns the seed from which a submission's drills are drawn. If the exam has no secret, any seed that the session records is
// accepted. Otherwise, it must be the seed of a copy that the instructor made for this student or for the whole class.
func (s *submission) examSeed(exam *cli.ExamFile) uint64 {
	switch {
	case s.HasSeed && exam.AcceptsSeed(s.SeedInSession, s.authorIDs()...):
		return s.SeedInSession
	case exam.Secret == "":
		return exam.SeedFor(cmp.Or(s.StudentInSession, s.Student))
	}
	return exam.SeedFor(s.Student)
}

// authorIDs returns all IDs by which the author of a submission is known.
func (s *submission) authorIDs() []string {
	ids := slices.Concat([]string{s.Student}, s.aliases(), s.platformIDs)
	if s.StudentInSession != "" && s.MismatchedSessionAuthor == "" {
		ids = append(ids, s.StudentInSession)
	}
	return ids
}

// noteUnexpectedSeed adds a note unless the session has the seed of its author's ID. exam is nil for a single drill.
func (s *submission) noteUnexpectedSeed(exam *cli.ExamFile) {
	if s.Error != "" {
		return
	}
	seedFor := func(id string) uint64 { return drill.SeedForStudent(id, s.Scenario) }
	ids := append([]string{s.Student}, s.platformIDs...)
	if exam != nil {
		seedFor = exam.SeedFor
		if exam.Secret != "" {
			// Only the instructor knows the secret and can derive a seed from an ID, so any ID by which the student is known
			// is acceptable.
			ids = s.authorIDs()
		}
	}
	switch {
	case exam != nil && s.HasSeed && s.SeedInSession != s.Seed:
		s.addNote("records the seed %d, which is not that of a copy for %s; it is graded in the drills that were drawn for %[2]s",
			s.SeedInSession, s.Student)
	case slices.ContainsFunc(ids, func(id string) bool { return seedFor(id) == s.Seed }):
	case exam != nil && exam.NeedsInstructorFile() && s.Seed == seedFor(""):
		s.addNote("replayed with seed %d, that of the copy that is the same for all students", s.Seed)
	case s.MismatchedSessionAuthor != "": // The session names another student, which explains the seed and has already been noted.
	case s.StudentInSession != "" && s.Seed == seedFor(s.StudentInSession):
		s.addNote("replayed with seed %d, that of the ID %q, as recorded; the variant for %s has a different seed",
			s.Seed, s.StudentInSession, s.Student)
	default:
		s.addNote("replayed with seed %d, as recorded; the variant for %s has a different seed", s.Seed, s.Student)
	}
}
