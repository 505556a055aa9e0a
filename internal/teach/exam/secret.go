package exam

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
)

// minSecretLength is the length below which a secret gets a warning. Students see their seeds, so they can test guesses.
const minSecretLength = 16

// keyedHash returns the HMAC-SHA256, under the exam's secret, of the exam's name and the given values.
func (p *Plan) keyedHash(values ...any) []byte {
	mac := hmac.New(sha256.New, []byte(p.Secret))
	fmt.Fprintln(mac, p.Name)
	fmt.Fprintln(mac, values...)
	return mac.Sum(nil)
}

// keyedSeed returns a keyed hash as a seed that is short enough to type, and never 0.
func (p *Plan) keyedSeed(values ...any) uint64 {
	return uint64(binary.BigEndian.Uint32(p.keyedHash(values...))) + 1
}

// SeedFor returns the seed from which a student's drills are drawn. For the student "", it returns the seed of the copy
// that is the same for everybody.
func (p *Plan) SeedFor(student string) uint64 {
	switch {
	case p.Seed != nil:
		return *p.Seed
	case p.Secret != "":
		return p.keyedSeed("student", drill.NormalizeStudentID(student))
	case student != "":
		return drill.SeedForStudent(student, p.Name)
	}
	return 1
}

// AcceptsSeed reports whether a session may be graded with the seed that it records. ids are the student's IDs. If the exam has a secret,
// the seed must belong to that student's copy or to the copy for the whole class.
func (p *Plan) AcceptsSeed(seed uint64, ids ...string) bool {
	if p.Secret == "" || seed == p.SeedFor("") {
		return true
	}
	return slices.ContainsFunc(ids, func(id string) bool { return seed == p.SeedFor(id) })
}

// PageToken returns 24 hexadecimal digits for the address of a student's web page. Without the secret, classmates cannot
// compute them.
func (p *Plan) PageToken(student string) string {
	return hex.EncodeToString(p.keyedHash("page", drill.NormalizeStudentID(student))[:12])
}

// SecretWarnings returns a warning if students could work out what is drawn for them.
func (p *Plan) SecretWarnings() []source.Problem {
	const advice = "want secret: with random text, such as the output of openssl rand -hex 16"
	switch {
	case p.Secret == "" && p.HasRandomizedEntries():
		return []source.Problem{p.ProblemAt("exam", "this exam has no secret, so students can work out their drills in advance, "+
			"and a hand-in can choose its own; %s", advice)}
	case p.Secret != "" && len(p.Secret) < minSecretLength:
		return []source.Problem{p.ProblemAt("secret", "a secret of %d characters can be guessed; %s", len(p.Secret), advice)}
	}
	return nil
}
