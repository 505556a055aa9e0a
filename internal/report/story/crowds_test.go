package story

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheJobsOfACronJobCountAsOneWorkload(t *testing.T) {
	const cronJob = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: %s}, spec: {schedule: "* * * * *",
		jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "5"]}]}}}}}}`
	run := simulatedRun(t, "cluster: "+threeWorkers, []string{fmt.Sprintf(cronJob, "backup"), fmt.Sprintf(cronJob, "report")}, "6m true")

	var subjects []string
	for _, entry := range BuildTimeline(run) {
		if entry.isSummary && entry.category == &podReplacementCategory {
			subjects = append(subjects, entry.Who)
		}
	}
	assert.Equal(t, []string{"backup and report"}, subjects)
}
