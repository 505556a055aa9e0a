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
func (h *submission) examSeed(exam *cli.ExamFile) uint64 {
	switch {
	case h.HasSeed && exam.AcceptsSeed(h.SeedInSession, h.authorIDs()...):
		return h.SeedInSession
	case exam.Secret == "":
		return exam.SeedFor(cmp.Or(h.StudentInSession, h.Student))
	}
	return exam.SeedFor(h.Student)
}

// authorIDs returns all IDs by which the author of a submission is known.
func (h *submission) authorIDs() []string {
	ids := slices.Concat([]string{h.Student}, h.aliases(), h.platformIDs)
	if h.StudentInSession != "" && h.MismatchedSessionAuthor == "" {
		ids = append(ids, h.StudentInSession)
	}
	return ids
}

// noteUnexpectedSeed adds a note unless the session has the seed of its author's ID. exam is nil for a single drill.
func (h *submission) noteUnexpectedSeed(exam *cli.ExamFile) {
	if h.Error != "" {
		return
	}
	seedFor := func(id string) uint64 { return drill.SeedForStudent(id, h.Scenario) }
	ids := append([]string{h.Student}, h.platformIDs...)
	if exam != nil {
		seedFor = exam.SeedFor
		if exam.Secret != "" {
			// Only the instructor knows the secret and can derive a seed from an ID, so any ID by which the student is known
			// is acceptable.
			ids = h.authorIDs()
		}
	}
	switch {
	case exam != nil && h.HasSeed && h.SeedInSession != h.Seed:
		h.addNote("records the seed %d, which is not that of a copy for %s; it is graded in the drills that were drawn for %[2]s",
			h.SeedInSession, h.Student)
	case slices.ContainsFunc(ids, func(id string) bool { return seedFor(id) == h.Seed }):
	case exam != nil && exam.NeedsInstructorFile() && h.Seed == seedFor(""):
		h.addNote("replayed with seed %d, that of the copy that is the same for all students", h.Seed)
	case h.MismatchedSessionAuthor != "": // The session names another student, which explains the seed and has already been noted.
	case h.StudentInSession != "" && h.Seed == seedFor(h.StudentInSession):
		h.addNote("replayed with seed %d, that of the ID %q, as recorded; the variant for %s has a different seed",
			h.Seed, h.StudentInSession, h.Student)
	default:
		h.addNote("replayed with seed %d, as recorded; the variant for %s has a different seed", h.Seed, h.Student)
	}
}
