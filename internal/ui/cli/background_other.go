//go:build !unix

package cli

// IgnoreSIGTTIN does nothing here: only Unix stops a background job that reads from the terminal.
func IgnoreSIGTTIN() {}
