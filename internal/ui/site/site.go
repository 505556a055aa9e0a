// Package site generates a static web site from recorded runs: a home page on which visitors break a cluster, a course
// whose chapters contain their lessons, drills, and a library of scenarios.
//
// The steps that explain a run come from internal/report/steps, and internal/report/stage draws them.
//
// The same scenarios always give the same bytes. Pages load nothing from other sites, work from a local disk, and
// contain their text in the HTML itself.
//
// Start reading at SiteOptions.Do, then SiteOptions.build.
package site

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ksim/internal/host/files"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
)

// SiteOptions holds the options of `ksim site`.
type SiteOptions struct {
	BaseURL        string // the site's public URL
	OpenBrowser    bool
	Engine         bool   // include the engine, so that pages can run ksim in the browser
	ClassListPath  string // a list of students who each get their own pages of the exam; "" if there is none
	builtEngine    *wasmEngine
	writesToFolder bool          // the site is written to a folder, so it has a stable address
	examFile       *cli.ExamFile // nil if the site has no exam
	exam           *examSheet    // nil unless the site has one exam for everybody
	personalExams  []*examSheet  // one for each student of the class
}

// Do runs the scenarios, and writes the pages to a folder or serves them.
func (o *SiteOptions) Do(s *cli.Streams, args []string) error {
	folder := ""
	if len(args) > 0 {
		folder = args[0]
		if slices.Contains(scenario.Builtins(), folder) {
			return fmt.Errorf(
				"ksim site: %s is a scenario; the folder to write to comes first, as in: ksim site public %[1]s", folder)
		}
		if info, err := os.Stat(folder); err == nil && info.Mode().IsRegular() {
			return fmt.Errorf("ksim site: %s is a file; the folder to write to comes first, as in: ksim site public %[1]s", folder)
		}
		if err := checkOutputFolder(folder); err != nil {
			return err
		}
	}
	if folder == "" && !o.OpenBrowser {
		return errors.New("ksim site: want a folder to write to, or --open")
	}
	base, err := url.Parse(o.BaseURL)
	if err != nil || o.BaseURL != "" && (base.Host == "" || base.Scheme != "https" && base.Scheme != "http") {
		return fmt.Errorf("--base: %q, want an address as in https://example.org/ksim/", o.BaseURL)
	}
	if folder == "" && o.ClassListPath != "" {
		return errors.New("--class: want a folder and an exam, as in: ksim site public exam.yaml --class class.csv")
	}
	work := cli.NewExecutor(s)
	library := scenario.Builtins()
	if len(args) > 1 || o.ClassListPath != "" {
		if library, err = o.expandArgs(work, args[1:]); err != nil {
			return err
		}
	}
	// Report mistakes in the scenarios before the engine is built, which can take minutes.
	if _, err := (&cli.LoadOptions{AllowSealedDrills: true}).LoadUpToTime(library...); err != nil {
		return err
	}
	if !o.Engine && o.examFile != nil {
		return errors.New("--engine=false: nobody could take the exam, because it runs in the browser's engine")
	}
	if o.Engine {
		level := gzip.BestCompression
		if folder == "" { // the site is only served locally, so size does not matter
			level = gzip.BestSpeed
		}
		o.builtEngine, err = loadOrBuildEngine(s, level)
		if err != nil && o.examFile != nil {
			return fmt.Errorf("ksim site: nobody could take the exam, because the engine for browsers is missing: %w", err)
		}
		if err != nil {
			s.PrintNote("the site is made without the engine, so readers cannot type commands: %v", err)
		}
	}
	o.writesToFolder = folder != ""
	site, err := o.build(work, library)
	if err != nil {
		return err
	}
	if folder != "" {
		if err := writeSite(folder, site); err != nil {
			return err
		}
		if err := o.printSummary(s, folder, len(library)); err != nil {
			return err
		}
	}
	if o.OpenBrowser {
		return o.serve(s, site)
	}
	return nil
}

// printSummary says what was written to a folder. For a class, standard output has only the students' links.
func (o *SiteOptions) printSummary(s *cli.Streams, folder string, scenarios int) error {
	if o.personalExams != nil {
		s.PrintNote("The site has the exam for %s. Put the folder %s on a web server, and send each student only their own link.",
			story.FormatCountWithNoun(len(o.personalExams), "student"), folder)
		return o.writeExamLinks(s.Out)
	}
	content := story.FormatCountWithNoun(scenarios, "scenario")
	if scenarios == 0 {
		content = "an exam"
	}
	fmt.Fprintf(s.Out, "The site has %s. Open %s in a browser, or put the folder on a web server.\n", content, filepath.Join(folder, "index.html"))
	return nil
}

// writeSite writes a site to a folder. It removes the files left over from an earlier build, because they may reveal the
// solutions of an exam. It leaves all other files alone.
func writeSite(folder string, site map[string][]byte) error {
	var older []string
	script, _ := os.ReadFile(filepath.Join(folder, serviceWorkerFile)) // the file is missing if there is no older site
	if list := regexp.MustCompile(`files = (\[.*\])`).FindSubmatch(script); list != nil {
		if err := json.Unmarshal(list[1], &older); err != nil {
			return err
		}
	}
	if err := removePersonalPages(folder); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(site)) {
		path := filepath.Join(folder, filepath.FromSlash(name))
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil {
			err = files.Replace(path, site[name])
		}
		if err != nil {
			return fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
		}
	}
	for _, name := range older {
		if site[name] == nil && filepath.IsLocal(name) {
			path := filepath.Join(folder, filepath.FromSlash(name))
			err := os.Remove(path)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
			}
			_ = os.Remove(filepath.Dir(path)) // remove the directory too, if it is now empty
		}
	}
	return nil
}

// checkOutputFolder returns an error unless the folder is missing, empty, or holds a site generated by ksim.
func checkOutputFolder(folder string) error {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %s", folder, files.ErrorTextWithoutPath(err))
	}
	old, _ := os.ReadFile(filepath.Join(folder, "index.html")) // a missing file means that the folder holds no site
	if !bytes.Contains(old, []byte(generatorMetaTag)) {
		return fmt.Errorf("%s holds other files; choose an empty folder, or one that does not exist", folder)
	}
	return nil
}

const generatorMetaTag = `<meta name="generator" content="ksim">`

// expandArgs expands arguments into scenarios, and prepares the exam among them. A folder stands for the scenario files in
// it, and an exam for its public drills.
func (o *SiteOptions) expandArgs(work *cli.Executor, words []string) (names []string, err error) {
	for _, word := range words {
		exam, err := cli.LoadExam(word, true)
		if err != nil {
			return nil, err
		}
		if exam != nil {
			if o.examFile != nil {
				return nil, fmt.Errorf("%s: a site has one exam; want a site for each", word)
			}
			o.examFile = exam
			continue
		}
		if info, err := os.Stat(word); err != nil || !info.IsDir() || slices.Contains(scenario.Builtins(), word) {
			names = append(names, word)
			continue
		}
		found, skipped, err := listYAMLFiles(word)
		if err != nil {
			return nil, err
		}
		if len(skipped) > 0 {
			work.PrintNote("note: %s: only the .yaml and .yml files directly in it get a page, not %s", word, strings.Join(skipped, ", "))
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("%s: no scenario files (.yaml)", word)
		}
		names = append(names, found...)
	}
	drills, err := o.prepareExam(work)
	return append(names, drills...), err
}

// listYAMLFiles returns the paths of the YAML files in a folder, and the names of its JSON files and subfolders. It ignores hidden
// entries.
func listYAMLFiles(folder string) (found, skipped []string, err error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, nil, err
	}
	for _, entry := range entries {
		switch extension := strings.ToLower(filepath.Ext(entry.Name())); {
		case strings.HasPrefix(entry.Name(), "."):
		case entry.IsDir(), extension == ".json":
			skipped = append(skipped, printable.EscapeLine(entry.Name()))
		case extension == ".yaml", extension == ".yml":
			found = append(found, filepath.Join(folder, entry.Name()))
		}
	}
	return found, skipped, nil
}
