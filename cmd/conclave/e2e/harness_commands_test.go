package e2e

import "conclave/cmd/conclave/internal/commands"

// The files of a certificate authority, as `conclave cert new` writes them.
const authorityFile, trustedFile = "ca.key", "ca.crt"

// The parts of the command line that tests call in their own process.
var (
	run          = commands.Run
	newRoot      = commands.NewRoot
	argument     = commands.Argument
	eachFile     = commands.EachFile
	exportRoom   = commands.ExportRoom
	readDeclared = commands.ReadDeclared
)
