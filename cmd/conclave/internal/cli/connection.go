package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"regexp"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"conclave"
	"conclave/client"
	"conclave/internal/plainjson"
	"conclave/internal/usertext"
)

// Version is that of the program, which nodes report and requests name as their agent. Package main sets it
// before a command runs.
var Version = conclave.Version()

// Connection has the flags of every command that sends requests to a server, and prints the answers.
type Connection struct {
	Servers     []string
	monitorFile string // see TakesMonitorSecret
	TokenFile   string
	tokenText   string // of --token, or of TokenVariable
	operatorKey string
	CA          string
	systemCA    bool
	Patience    time.Duration
	AsJSON      bool
	Logger      *slog.Logger // of the client

	LastingRooms []string       // of the client
	cmd          *cobra.Command // that has the flags, if any
}

// Flags adds the flags to a command and its subcommands.
func (c *Connection) Flags(cmd *cobra.Command) {
	c.cmd = cmd
	f := cmd.PersistentFlags()
	f.StringSliceVar(&c.Servers, "server", []string{"http://127.0.0.1:7400"},
		"`URLs` of nodes; if one does not respond, the next one is tried")
	f.StringVar(&c.TokenFile, "token-file", "",
		"a `file` with your token, reread for each request; default: the token in "+TokenVariable+
			", or one signed with "+keyVariable+" and "+secretVariable)
	f.StringVar(&c.tokenText, "token", "", "your token; other users of this machine can see it in the process list")
	f.Lookup("token").Hidden = true
	f.StringVar(&c.CA, "ca", "",
		"a `file` with the CA certificates that verify the servers, such as ca.crt from conclave cert new; default: "+
			"the system's CAs")
	f.BoolVar(&c.systemCA, "system-ca", false, "trust this machine's certificate authorities in addition to --ca")
	f.StringVar(&c.operatorKey, "operator-key", "",
		"if you have no token, sign an operator token with the private key in this `file`, which is named after the "+
			"key's id")
	f.DurationVar(&c.Patience, "patience", 15*time.Second,
		"how long to retry while no server can serve the request; 0: try once")
	f.BoolVar(&c.AsJSON, "json", false, "print responses and errors as the API's JSON")
	if err := cmd.RegisterFlagCompletionFunc("server", cobra.NoFileCompletions); err != nil {
		panic(err) // registered twice
	}
}

// Config returns the client's configuration. A server without a scheme gets https if there is --ca, and the default
// port of serve.
func (c *Connection) Config() (client.Config, error) {
	cfg := client.Config{Agent: "conclave-cli/" + Version, Patience: c.Patience, Logger: c.Logger}
	cfg.LastingRooms = c.LastingRooms
	if c.Patience <= 0 {
		cfg.Patience = -1 // for the client, 0 is the default and a negative value means one attempt
	}
	scheme := "http://"
	if c.CA != "" {
		text, err := usertext.ReadPEM(c.CA)
		if err != nil {
			return cfg, Usagef("--ca: %w", err)
		}
		authorities := x509.NewCertPool()
		if c.systemCA {
			if authorities, err = x509.SystemCertPool(); err != nil {
				return cfg, Usagef("--system-ca: %w", err)
			}
		}
		if !authorities.AppendCertsFromPEM(text) {
			return cfg, Usagef("--ca: %s has no certificate in PEM", c.CA)
		}
		cfg.TLS, scheme = &tls.Config{RootCAs: authorities}, "https://"
	}
	for _, server := range c.Servers {
		if server = usertext.Unquote(server); !strings.Contains(server, "://") {
			if addr, err := WithPort(server, DefaultHTTPPort); err == nil {
				server = scheme + addr
			} else if strings.ContainsAny(server, "/@") {
				server = scheme + server
			} else {
				return cfg, Usagef("--server: %w", err)
			}
		}
		if _, err := url.Parse(server); err != nil || strings.Count(server, "://") > 1 {
			// A comma may have cut a password in two. Then the host is in a later part.
			for _, part := range c.Servers[len(cfg.Servers):] {
				if strings.Contains(part, "@") {
					return cfg, Usagef("--server, at or before %q: want URLs with commas between them; "+
						"in a password, write , / ? # %% as %%2C %%2F %%3F %%23 %%25", usertext.URL(part))
				}
			}
			return cfg, Usagef("--server %q: want URLs such as http://n1:7400, with commas between them",
				usertext.URL(server))
		}
		cfg.Servers = append(cfg.Servers, server)
	}
	err := c.checkEmptyCredentials()
	if err != nil {
		return cfg, err
	}
	cfg.Token, err = c.token()
	return cfg, err
}

// TokenVariable is the environment variable with the caller's token. The help hides --token, because everybody on the
// machine can read the arguments of a process.
const TokenVariable = "CONCLAVE_TOKEN"

// token returns the source of the caller's token, nil if there is none.
func (c *Connection) token() (client.TokenSource, error) {
	if c.TokenFile == "" {
		text := usertext.Unquote(os.Getenv(TokenVariable))
		if given := usertext.Unquote(c.tokenText); given != "" && !strings.Contains(text, given) { // by --token
			return client.StaticToken(given), nil
		}
		if text == "" && c.operatorKey != "" {
			return c.operatorToken()
		}
		if text == "" && c.monitorFile != "" {
			return c.monitorSecret()
		}
		if text == "" {
			return c.appToken(), nil
		}
		token, err := onlyToken(text)
		if err != nil {
			return nil, Usagef("%s: %w", TokenVariable, err)
		}
		return client.StaticToken(token), nil
	}
	read := func(context.Context) (string, error) {
		text, err := usertext.ReadFile(c.TokenFile)
		if err != nil {
			return "", err
		}
		token, err := onlyToken(string(text))
		if err != nil {
			return "", fmt.Errorf("%s: %w", c.TokenFile, err)
		}
		return token, nil
	}
	token, err := read(nil)
	if err != nil {
		return nil, Usagef("--token-file: %w", err)
	}
	if info, err := os.Stat(c.TokenFile); err != nil || !info.Mode().IsRegular() {
		return client.StaticToken(token), nil // a pipe, as of <(conclave token new …), can be read only once
	}
	return read, nil
}

// onlyToken returns the token in a text. It refuses other texts, so that a wrong file, perhaps one with a secret, is
// not sent to a server.
func onlyToken(text string) (string, error) {
	token := usertext.Unquote(text)
	if !tokenForm.MatchString(token) {
		return "", errors.New("want a JSON Web Token and nothing else: one line, without Bearer or a name before it")
	}
	return token, nil
}

var tokenForm = regexp.MustCompile(`^[\w-]+\.[\w-]+\.[\w-]+$`)

// Open makes the client of the flags.
func (c *Connection) Open() (*client.HTTP, error) {
	cfg, err := c.Config()
	if err != nil {
		return nil, err
	}
	return OpenHTTP(cfg)
}

// Each makes a client for each server, which asks only that one, and once.
func (c *Connection) Each() (servers []*client.HTTP, err error) {
	cfg, err := c.Config()
	if err != nil {
		return nil, err
	}
	return openEach(cfg)
}

func openEach(cfg client.Config) (servers []*client.HTTP, err error) {
	for _, server := range cfg.Servers {
		one := cfg
		one.Servers, one.Patience = []string{server}, -1
		h, err := OpenHTTP(one)
		if err != nil {
			return nil, err
		}
		servers = append(servers, h)
	}
	return servers, nil
}

// OpenHTTP makes a client. It sends nothing yet, so an error is one of the command line.
func OpenHTTP(cfg client.Config) (*client.HTTP, error) {
	h, err := client.NewHTTP(cfg)
	if err != nil {
		return nil, &UsageError{Err: err}
	}
	return h, nil
}

// Call returns the RunE of a command that sends requests to the servers. It runs f with a client.
func (c *Connection) Call(
	f func(cmd *cobra.Command, h *client.HTTP, args []string) error) func(*cobra.Command, []string,
) error {
	return c.CallWithConfig(func(cmd *cobra.Command, cfg client.Config, args []string) error {
		h, err := OpenHTTP(cfg)
		if err != nil {
			return err
		}
		defer h.Close()
		return f(cmd, h, args)
	})
}

// CallWithConfig is like Call for a command that makes its own clients.
func (c *Connection) CallWithConfig(
	f func(cmd *cobra.Command, cfg client.Config, args []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		cfg, err := c.Config()
		if err != nil {
			return err
		}
		if len(cfg.Servers) > 1 {
			return inOneCluster(cmd, cfg, func(cfg client.Config) error { return f(cmd, cfg, args) })
		}
		return f(cmd, cfg, args)
	}
}

// Print writes an answer: as JSON, or for people with the function of that name.
func (c *Connection) Print(w io.Writer, answer any, people func(w io.Writer)) error {
	if c.AsJSON {
		return plainjson.WriteLine(ForJSON(w), answer)
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	people(table)
	return table.Flush()
}

// PrintDone prints what a request has done to something, unless it has failed with err.
func (c *Connection) PrintDone(cmd *cobra.Command, done, to string, err error) error {
	if err != nil {
		return err
	}
	return c.Print(cmd.OutOrStdout(), map[string]string{done: to}, func(w io.Writer) { Row(w, done, to) })
}
