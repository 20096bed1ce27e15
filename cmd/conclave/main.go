// Command conclave is the server and the command line client of Conclave. It also runs a cluster of three nodes to
// try it out.
//
// Package commands has the tree of commands. Package node is `conclave serve` and `conclave recover`, package dev is
// `conclave dev`, package load is `conclave bench`, and package cli has what commands share. The system tests are in e2e.
package main

import (
	"cmp"
	"context"
	"os"
	"runtime"
	"slices"

	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/commands"
	"conclave/cmd/conclave/internal/node"
)

// version replaces the number in the file VERSION if the linker sets it: -ldflags "-X main.version=1.2.3".
var version string

func main() {
	cli.Version = cmp.Or(version, cli.Version)
	if slices.Contains(os.Args[1:], "serve") {
		prepareIfServing(os.Args[1:])
	}
	os.Exit(commands.Run(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// prepareIfServing sets up the whole process for a node, if the command is serve. Flags may precede the command's name.
func prepareIfServing(args []string) {
	runtime.LockOSThread() // CoarsenTimers must run on the main thread
	defer runtime.UnlockOSThread()
	root, _ := commands.NewRoot()
	cmd, _, err := root.Find(args)
	if err == nil && cmd.Name() == "serve" {
		node.CoarsenTimers()
		node.AbortOnCrash()
		node.IgnoreStraySignals()
	}
}
