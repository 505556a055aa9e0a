package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/story"
)

func TestTheJobsOfACronJobCountAsOneWorkload(t *testing.T) {
	const cronJob = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: %s}, spec: {schedule: "* * * * *",
		jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "5"]}]}}}}}}`
	run := simulatedRun(t, "cluster: "+threeWorkers, []string{fmt.Sprintf(cronJob, "backup"), fmt.Sprintf(cronJob, "report")}, "6m true")

	var subjects []string
	for _, entry := range story.BuildTimeline(run) {
		if strings.Contains(entry.Who, " and ") {
			subjects = append(subjects, entry.Who)
		}
	}
	assert.Equal(t, []string{"backup and report"}, subjects)
}
