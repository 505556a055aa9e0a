//go:build !unix

package cli

// ReadInBackground does nothing here: only Unix stops a background job that reads from the terminal.
func ReadInBackground() {}
