// Package cli has what the commands of conclave share: settings from flags, environment and file, the connection to
// the servers, completion, exit codes, and output that cannot control a terminal.
//
// It has no command of its own, and must not import a package that has one. It is not meant for other programs.
package cli
