// Package apt provides the package management commands: apt-get, apt, apt-mark, apt-cache, dpkg -l and gpg --dearmor.
//
// They change a machine's package database and installed files, but no running process: a service runs the new version
// only after it is restarted.
//
// Start reading at Programs.
package apt
