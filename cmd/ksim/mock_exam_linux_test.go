package main

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/thorough"
)

func TestTheMockExamResumesAndEndsWithDebriefs(t *testing.T) {
	thorough.SkipUnlessAll(t)
	enterStudentFolder(t)
	state := t.TempDir()
	t.Setenv("XDG_STATE_HOME", state)
	k := startOnTerminal(t, "learn", "mock-exam", "--seed", "7")
	assert.Contains(t, k.waitFor(promptEnd), "You have 60 minutes")
	k.run("echo my first command")
	assert.Regexp(t, `\d+ of 60 minutes left for the whole exam`, k.run("status"))
	startOnTerminal(t, "learn", "mock-exam").waitFor("To start afresh: ksim drill mock-exam --fresh")
	shown := k.run("wait 61m")
	assert.Regexp(t, "(?s)The cluster's time of 60:00 is used up.*Drill 2 of 3", shown)
	assert.NotRegexp(t, "PASSED|The cause|Your grade", shown)
	k.hangUp()

	k = startOnTerminal(t, "learn", "mock-exam")
	assert.Regexp(t, "(?s)Resuming the exam.*Drill 2 of 3", k.waitFor(promptEnd))
	k.run("done")
	k.press("done\r")
	shown = k.waitFor("For another one")
	assert.Regexp(t, "(?s)Debrief of drill 1 .*The cause.*echo my first command.*Debrief of drill 3 .*0 of 100 points", shown)
	assert.Contains(t, readText(t, state+"/ksim/learn.json"), "mock-exam")

	// The next exam is kept too, even before its first command.
	k = startOnTerminal(t, "learn", "mock-exam", "--seed", "8")
	k.waitFor(promptEnd)
	k.run("done")
	k.hangUp()
	k = startOnTerminal(t, "learn", "mock-exam")
	assert.Regexp(t, "(?s)Resuming the exam.*Drill 2 of 3", k.waitFor(promptEnd))
	k.hangUp()
}
