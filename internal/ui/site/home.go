package site

import (
	"fmt"
	"strings"
	"time"

	"ksim/internal/load"
	"ksim/internal/report/film"
	"ksim/internal/report/pages"
	"ksim/internal/report/stage"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
)

// homePageMachines returns the machines of the playground's cluster, sorted by name as assets/home.js expects.
func homePageMachines() []string {
	return []string{"cp-1", "cp-2", "cp-3", "lb-1", "worker-1", "worker-2", "worker-3"}
}

// homePageFailureSets returns the sets of machines that a visitor can power off on the home page: each machine, and each pair.
func homePageFailureSets() [][]string {
	machines := homePageMachines()
	var all [][]string
	for i, one := range machines {
		all = append(all, []string{one})
		for _, other := range machines[i+1:] {
			all = append(all, []string{one, other})
		}
	}
	return all
}

const (
	// homePageFailureTime is when the machines lose power in the runs of the home page. Until then, the cluster is healthy.
	homePageFailureTime = 10 * time.Second
	// homePageRunLength leaves time for the pods of a lost worker to be replaced.
	homePageRunLength = 8 * time.Minute
)

// writeHome writes the home page and the data for its animations: one of the healthy cluster, and one for each failure.
func (w *siteWriter) writeHome() error {
	failures := homePageFailureSets()
	scripts := make([][]byte, len(failures))
	err := w.executor.ForEachParallel(len(failures), "runs of the home page", func(i int) error {
		run, err := w.recordPlayground(homePageRunLength, failures[i])
		if err != nil {
			return err
		}
		scripts[i], err = encodeAsJavaScript(pages.NewScene(run))
		return err
	})
	if err != nil {
		return err
	}
	for i, machines := range failures {
		w.files["data/home/"+strings.Join(machines, "_")+".js"] = scripts[i]
	}
	healthy, err := w.healthyScene()
	if err != nil {
		return err
	}
	w.files["data/home/healthy.js"], err = encodeAsJavaScript(healthy)
	if err != nil {
		return err
	}
	return w.writePage("home", pageData{Kind: "A flight simulator for Kubernetes", Title: "Break a cluster, and see what it does",
		About: "Pull the plug of a machine, and watch every heartbeat, vote and timer of a simulated Kubernetes cluster."})
}

// healthyScene returns the animation of a healthy cluster that the home page shows at first. Its only caption asks the
// visitor to click a machine.
func (w *siteWriter) healthyScene() (*stage.Scene, error) {
	run, err := w.recordPlayground(homePageFailureTime, nil)
	if err != nil {
		return nil, err
	}
	length := run.Recording.Length
	invitation := film.Step{
		ID:           "healthy",
		Lens:         film.LensTraffic,
		Sentence:     "Click a machine to pull its plug.",
		Reason:       "Users are sending requests to an application with three pods. Which machine can the cluster do without?",
		Shots:        []film.Shot{{To: length, Seconds: length}},
		StillFrameAt: length / 2,
	}
	return stage.NewScene(run.Recording, []film.Step{invitation}), nil
}

// recordPlayground runs and records the playground scenario for the given virtual time. The machines in crashed, if any, lose power
// at homePageFailureTime.
func (w *siteWriter) recordPlayground(length time.Duration, crashed []string) (*story.RunRecord, error) {
	from, err := load.DefaultScenario(defaultScenario)
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf("%s\nduration: %s\n", from.Data, length)
	if len(crashed) > 0 {
		text += fmt.Sprintf("steps: [{at: %s, run: fault crash %s}]\n", homePageFailureTime, strings.Join(crashed, " "))
	}
	playground, err := scenario.Parse(scenario.Source{Name: from.Name, Data: []byte(text)})
	if err != nil {
		return nil, err
	}
	in := &cli.ScenarioInput{Scenario: playground}
	in.ParsedArg.Seed = in.DefaultSeed()
	return recordRun(w.executor, in)
}
