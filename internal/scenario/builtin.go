package scenario

import (
	"cmp"
	"io/fs"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/scenarios"
)

// Themes returns the themes of the built-in scenarios, in course order. Each theme is a directory of scenario files.
func Themes() []string {
	return []string{"nodes", "maintenance", "upgrade", "backup", "ha", "etcd", "surprises"}
}

// Builtins returns the names of the built-in scenarios, sorted.
func Builtins() []string {
	var names []string
	for _, theme := range Themes() {
		names = append(names, BuiltinsInTheme(theme)...)
	}
	slices.Sort(names)
	return names
}

// BuiltinsInTheme returns the sorted names of the built-in scenarios in a theme.
func BuiltinsInTheme(theme string) []string {
	files, err := fs.Glob(scenarios.Files, theme+"/*.yaml")
	if err != nil {
		panic(err) // cannot fail: the glob pattern is valid
	}
	for i, file := range files {
		files[i] = strings.TrimSuffix(path.Base(file), ".yaml")
	}
	slices.Sort(files) // sort again without the extension: "a-b.yaml" sorts before "a.yaml", but "a" before "a-b"
	return files
}

// Builtin returns the source file of a built-in scenario. The error for an unknown name suggests similar names.
func Builtin(name string) (Source, error) {
	for _, theme := range Themes() {
		if !slices.Contains(BuiltinsInTheme(theme), name) {
			continue
		}
		data, err := scenarios.Files.ReadFile(theme + "/" + name + ".yaml")
		return Source{Name: name + ".yaml", Data: data, Builtin: true}, err
	}
	return Source{}, UnknownScenarioError(name)
}

// Summary describes a built-in scenario in a listing. Its JSON form is the output of "ksim list".
type Summary struct {
	Name            string   `json:"name"`
	Level           string   `json:"level"`
	Title           string   `json:"title"`
	ClaimIDs        []string `json:"claims"`
	Theme           string   `json:"theme"`
	DurationMinutes int      `json:"minutes"`   // length in minutes of virtual time; a lower bound if steps wait for conditions
	Questions       bool     `json:"questions"` // true if the scenario has quiz questions
	Drill           bool     `json:"drill"`     // true if the scenario can be run as a graded drill
	Lesson          string   `json:"-"`
}

// Summaries returns the built-in scenarios in recommended reading order: by theme, then by difficulty, then by the numbers of the
// statements in docs/claims.md that they demonstrate.
func Summaries() ([]Summary, error) {
	var all []Summary
	for _, theme := range Themes() {
		first := len(all)
		for _, name := range BuiltinsInTheme(theme) {
			data, err := scenarios.Files.ReadFile(theme + "/" + name + ".yaml")
			if err != nil {
				return nil, err
			}
			summary, err := summarize(Source{Name: name + ".yaml", Data: data})
			if err != nil {
				return nil, err
			}
			summary.Theme, summary.Name = theme, name
			all = append(all, *summary)
		}
		slices.SortStableFunc(all[first:], func(a, b Summary) int {
			return cmp.Or(cmp.Compare(slices.Index(DifficultyLevels(), a.Level), slices.Index(DifficultyLevels(), b.Level)),
				cmp.Compare(len(b.ClaimIDs), 0)-cmp.Compare(len(a.ClaimIDs), 0), slices.Compare(a.ClaimIDs, b.ClaimIDs))
		})
	}
	return all, nil
}

// Chapter is one part of the course: lessons, which are scenarios with questions, followed by drills.
type Chapter struct {
	Title           string
	Lessons, Drills []string
	// Examples are further scenarios that the chapter's text recommends running.
	Examples []string
}

// Scenarios returns the names of the chapter's lessons, examples and drills, in that order.
func (c Chapter) Scenarios() []string { return slices.Concat(c.Lessons, c.Examples, c.Drills) }

// GuideChapters returns the chapters of docs/guide, each with its lessons and drills in the order of the text. Together,
// the lessons demonstrate every claim of docs/claims.md.
func GuideChapters() []Chapter {
	return []Chapter{
		{
			Title:   "What is in a cluster",
			Lessons: []string{"life-of-a-write", "crash-or-delete"},
			Drills:  []string{"node-repair"},
		},
		{
			Title:    "A worker dies",
			Lessons:  []string{"lost-worker", "toleration-seconds", "back-in-time", "back-too-late"},
			Drills:   []string{"survive-a-zone"},
			Examples: []string{"node-failure"},
		},
		{
			Title:   "Draining a worker for maintenance",
			Lessons: []string{"cordon", "budget", "after-the-reboot"},
			Drills:  []string{"drain-budget"},
		},
		{
			Title:   "Pods that are not replaced",
			Lessons: []string{"what-drain-refuses", "sts-poweroff"},
			Drills:  []string{"stuck-terminating"},
		},
		{
			Title:   "The control plane: who does what",
			Lessons: []string{"who-does-what", "master-loss", "reboot-without-master"},
			Drills:  []string{"lost-manifest"},
		},
		{
			Title:   "Leader election",
			Lessons: []string{"leader-killed", "leader-frozen", "no-election"},
			Drills:  []string{"two-managers"},
		},
		{
			Title:    "etcd, Raft and quorum",
			Lessons:  []string{"election", "any-member", "leader-cut-off", "even-split"},
			Drills:   []string{"quorum-restart"},
			Examples: []string{"one-to-seven", "quorum-loss"},
		},
		{
			Title:   "Backup and restore",
			Lessons: []string{"get-all", "etcdctl-certificates", "etcd-restore", "cluster-id-mismatch"},
			Drills:  []string{"first-backup", "restore-etcd", "move-namespace"},
		},
		{
			Title:   "Upgrades",
			Lessons: []string{"only-master", "three-releases-behind", "workers-at-once", "workers-one-by-one", "workers-replaced"},
			Drills:  []string{"master-upgrade", "workers-upgrade"},
		},
		{
			Title:    "High availability: what to build",
			Lessons:  []string{"one-of-three", "two-masters", "second-master", "same-machine", "three-masters"},
			Drills:   []string{"dead-balancer"},
			Examples: []string{"balancer-lost"},
		},
	}
}

// CourseChapters returns the chapters of the guide, followed by one chapter per difficulty level with all remaining lessons and
// drills.
func CourseChapters() []Chapter {
	all, err := Summaries()
	if err != nil {
		panic(err) // cannot fail: tests parse every built-in scenario
	}
	chapters := GuideChapters()
	taken := map[string]bool{}
	for _, c := range chapters {
		for _, name := range slices.Concat(c.Lessons, c.Drills) {
			taken[name] = true
		}
	}
	for _, level := range DifficultyLevels() {
		more := Chapter{Title: "More scenarios, " + level}
		for _, s := range all {
			switch {
			case s.Level != level || taken[s.Name]:
			case s.Drill:
				more.Drills = append(more.Drills, s.Name)
			case s.Questions:
				more.Lessons = append(more.Lessons, s.Name)
			}
		}
		chapters = append(chapters, more)
	}
	return chapters
}

// summarize builds a Summary by parsing only the top-level sections that it needs, which is about ten times faster than
// a full parse. A section starts at an unindented key.
func summarize(from Source) (*Summary, error) {
	parts, text := map[string]bool{}, string(from.Data)
	begins := append(topLevelKeyPattern.FindAllStringSubmatchIndex(text, -1), []int{len(text)})
	head := ""
	for i, at := range begins[:len(begins)-1] {
		key := text[at[2]:at[3]]
		parts[key] = true
		switch key {
		case "ksim", "name", "title", "level", "lesson", "claims", "seed", "params", "vary", "duration":
			head += text[at[0]:begins[i+1][0]]
		case "steps":
			if !parts["duration"] {
				head += text[at[0]:begins[i+1][0]]
			}
		}
	}
	c, err := decodeSource(Source{Name: from.Name, Data: []byte(head)}, nil, nil)
	if err == nil {
		err = c.Problems.Err()
	}
	if err != nil {
		return nil, err
	}
	length := time.Duration(0)
	for _, s := range c.Steps {
		length = ptr.Deref(s.At, length+ptr.Deref(s.After, 0))
	}
	length = ptr.Deref(c.Duration, length+DefaultTimeAfterLastStep)
	return &Summary{Level: cmp.Or(c.Level, DifficultyLevels()[0]), Title: c.Title, ClaimIDs: append([]string{}, c.ClaimIDs...),
		DurationMinutes: int(math.Ceil(length.Minutes())), Questions: parts["questions"], Drill: parts["grade"],
		Lesson: c.Lesson}, nil
}

// DifficultyLevels returns the difficulty levels of scenarios, easiest first.
func DifficultyLevels() []string { return []string{"beginner", "intermediate", "advanced"} }

var topLevelKeyPattern = regexp.MustCompile(`(?m)^([A-Za-z]+):`)
