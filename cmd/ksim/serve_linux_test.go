package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestServeListsTheCommandsThatCtrlCDrops(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "serve", "../small.yaml")
	k.waitFor("The cluster is ready")
	k.press("sleep 1; expr 1000 + 234; sleep 3600\rhostname\r\rfault heal\r")
	k.waitFor("1234\r\n")
	k.press("\x03")
	assert.Contains(t, k.waitFor("This session is kept"), "warning: 2 queued commands did not run:\r\n  hostname\r\n  fault heal\r\n")
}
