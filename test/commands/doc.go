// Package commands contains only tests. They build the ksim command and run it as a user would, with the scripts in testdata.
// github.com/rogpeppe/go-internal/testscript describes the language of the scripts, and TestScripts adds a few commands to it.
package commands
