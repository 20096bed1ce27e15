// Package dev is `conclave dev`: three nodes on this machine, or one, with a demo page.
//
// Each node is a process that runs `conclave serve`, and the package reaches it only as a client does. When the
// command returns, no process and no temporary folder is left.
package dev
