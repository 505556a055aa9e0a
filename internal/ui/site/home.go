package site

import (
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/pages"
	"ksim/internal/report/stage"
	"ksim/internal/report/story"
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

// homePageFailureTime is when the machines lose power in the runs of the home page. Until then, the cluster is healthy.
const homePageFailureTime = "0:10"

// writeHome writes the home page and the data for its animations: one of the healthy cluster, and one for each failure.
func (w *siteWriter) writeHome() error {
	failures := homePageFailureSets()
	scripts := make([][]byte, len(failures))
	err := w.executor.ForEachParallel(len(failures), "runs of the home page", func(i int) error {
		run, err := w.recordPlayground("@8:00?do=" + homePageFailureTime + " fault crash " + strings.Join(failures[i], " "))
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
	run, err := w.recordPlayground("@" + homePageFailureTime)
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

// recordPlayground runs and records the playground scenario. suffix is appended to the scenario's name, as in "@0:10".
func (w *siteWriter) recordPlayground(suffix string) (*story.RunRecord, error) {
	loaded, err := (&cli.LoadOptions{}).LoadUpToTime(defaultScenario + suffix)
	if err != nil {
		return nil, err
	}
	return recordRun(w.executor, &loaded[0])
}
