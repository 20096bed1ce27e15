package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"

	"conclave/api"
	"conclave/internal/usertext"
)

// LimitOptions are the flags of serve and dev with the limits of sessions and callers.
type LimitOptions struct {
	Profile              string
	Profiles             ProfileSet
	tokenPerS, tokenMost int
	connections, share   int
	bytesOut, requestMiB int
	cmd                  *cobra.Command // that has the flags
}

// Flags adds the flags to a command.
func (o *LimitOptions) Flags(cmd *cobra.Command) {
	o.cmd = cmd
	f := cmd.Flags()
	f.StringVar(&o.Profile, "profile", "standard", "`name` of the default limits profile for new sessions")
	f.Var(&o.Profiles, "profiles",
		"custom limits profiles as `YAML`, usually in the --config file: {name: {base: standard, peers: 500, grace: "+
			"30s}}")
	f.IntVar(&o.tokenPerS, "token-writes-per-s", 1_000,
		"rate limit for the writes of one user (the subject of a token) to one room, on this node; it applies to "+
			"backends only if you set it or its burst")
	f.IntVar(&o.tokenMost, "token-writes-burst", 2_000, "burst size of the --token-writes-per-s rate limit")
	f.IntVar(&o.connections, "max-connections", 15_000,
		"maximum number of client connections to this node; two thirds of them may be WebSockets and event streams")
	f.IntVar(&o.share, "address-share", 25,
		"`percentage` of this node's connections, WebSockets and CPUs that one client address may use")
	f.IntVar(&o.bytesOut, "bytes-out-per-s", 64<<20,
		"rate limit for the bytes of responses and snapshots that one client address reads from this node; it "+
			"applies to HTTP requests with a backend's token only if you set it")
	f.IntVar(&o.requestMiB, "request-memory", 128,
		"`MiB` for large requests in flight, and the same again for large responses; one client address may use a "+
			"quarter")
}

// Apply sets the limits in the server's configuration. api.Config.Check checks the ranges.
func (o *LimitOptions) Apply(cfg *api.Config) {
	cfg.Profile, cfg.Profiles = o.Profile, o.Profiles
	if o.isSet("token-writes-per-s", "token-writes-burst") {
		cfg.TokenWritesPerS, cfg.TokenWritesBurst = o.tokenPerS, o.tokenMost
	}
	cfg.MaxConnections, cfg.AddressShare = o.connections, o.share
	cfg.RequestBytes = o.requestMiB << 20
	if o.isSet("bytes-out-per-s") {
		cfg.BytesOutPerS = o.bytesOut
	}
}

// isSet reports whether the operator has set one of the flags, even to its default. Only then does a rate limit apply
// to backends.
func (o *LimitOptions) isSet(flags ...string) bool {
	return o.cmd != nil && slices.ContainsFunc(flags, o.cmd.Flags().Changed)
}

func (o *LimitOptions) Check() error {
	switch {
	case o.tokenPerS < 1:
		return Usagef("--token-writes-per-s: want 1 or more, got %d", o.tokenPerS)
	case o.tokenMost < 1:
		return Usagef("--token-writes-burst: want 1 or more, got %d", o.tokenMost)
	case o.connections < 10:
		return Usagef("--max-connections: want 10 or more, got %d", o.connections)
	case o.share < 1 || o.share > 100:
		return Usagef("--address-share: want 1 to 100 percent, got %d", o.share)
	case o.bytesOut < 1 || o.bytesOut > 1<<30:
		return Usagef("--bytes-out-per-s: want 1 to %d, got %d", 1<<30, o.bytesOut)
	case o.requestMiB < 16 || o.requestMiB > 1<<20:
		return Usagef("--request-memory: want 16 to %d, got %d", 1<<20, o.requestMiB)
	}
	var cfg api.Config
	o.Apply(&cfg)
	if err := cfg.Check(); err != nil {
		return &UsageError{Err: err}
	}
	return nil
}

// Args returns the flags, for another process.
func (o *LimitOptions) Args() []string {
	args := []string{
		"--profile", o.Profile,
		"--max-connections", fmt.Sprint(o.connections), "--address-share", fmt.Sprint(o.share),
		"--request-memory", fmt.Sprint(o.requestMiB),
	}
	if o.isSet("token-writes-per-s", "token-writes-burst") {
		args = append(args, "--token-writes-per-s", fmt.Sprint(o.tokenPerS), "--token-writes-burst", fmt.Sprint(o.tokenMost))
	}
	if o.isSet("bytes-out-per-s") {
		args = append(args, "--bytes-out-per-s", fmt.Sprint(o.bytesOut))
	}
	if len(o.Profiles) > 0 {
		args = append(args, "--profiles", o.Profiles.String())
	}
	return args
}

// ProfileSet is the flag with the operator's profiles: a map in the config file, and the same as text on the command
// line and in the environment.
type ProfileSet map[string]api.Profile

// yamlType marks a flag whose value may be a map.
const yamlType = "YAML"

// Type implements pflag.Value.
func (*ProfileSet) Type() string { return yamlType }

// String implements pflag.Value: what Set takes.
func (s *ProfileSet) String() string {
	if len(*s) == 0 {
		return ""
	}
	all := map[string]map[string]any{}
	for name, p := range *s {
		all[name] = map[string]any{"grace": p.Grace.String(), "linger": p.Linger.String()}
		if p.Lasting {
			all[name]["lasting"] = true
		}
		if p.Silence != 0 {
			all[name]["silence"] = FormatSilence(p.Silence)
		}
		for limit, n := range p.All() {
			all[name][limit] = n
		}
	}
	text, err := yaml.MarshalWithOptions(all, yaml.Flow(true))
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// Set implements pflag.Value. Its errors name the profile and the member.
func (s *ProfileSet) Set(text string) error {
	var all map[string]map[string]any
	document, _, err := usertext.ParseYAML([]byte(text), usertext.Typed)
	if document != nil {
		err = yaml.NodeToValue(document, &all)
	}
	if err != nil {
		return fmt.Errorf("want {name: {limit: number}}: %s", yaml.FormatError(err, false, false))
	}
	set := ProfileSet{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		p, err := newProfile(name, all[name])
		if err != nil {
			return fmt.Errorf("profile %q: %w", name, err)
		}
		set[name] = p
	}
	if err := (api.Config{Profiles: set}).Check(); err != nil {
		return err
	}
	*s = set
	return nil
}

// newProfile makes a profile from the operator's members. Other members come from a built-in profile: base, or the one
// of the same name, or standard.
func newProfile(name string, members map[string]any) (api.Profile, error) {
	p, ok := api.BuiltinProfile(name)
	if !ok {
		p, _ = api.BuiltinProfile("standard")
	}
	if base, given := members["base"]; given {
		if p, ok = api.BuiltinProfile(fmt.Sprint(base)); !ok {
			return p, fmt.Errorf("base: there is no built-in profile %v", base)
		}
	}
	for _, member := range slices.Sorted(maps.Keys(members)) {
		var err error
		switch value := members[member]; member {
		case "base":
		case "grace":
			p.Grace, err = duration(value)
		case "lasting":
			if p.Lasting, ok = value.(bool); !ok {
				err = fmt.Errorf("want true or false, got %#v", value)
			}
		case "silence":
			p.Silence, err = ParseSilence(fmt.Sprint(value))
		case "linger":
			p.Linger, err = duration(value)
		default:
			err = setLimit(&p, member, value)
		}
		if err != nil {
			return p, fmt.Errorf("%s: %w", member, err)
		}
	}
	return p, nil
}

func duration(value any) (time.Duration, error) {
	text, ok := value.(string)
	if !ok {
		return 0, fmt.Errorf("want a duration like 15s, got %v", value)
	}
	return time.ParseDuration(text)
}

// setLimit sets a limit, which must be an integer.
func setLimit(p *api.Profile, name string, value any) error {
	const most = 1 << 40 // above every limit; api.Config.Check reports the range
	var n int
	switch value := value.(type) {
	case uint64:
		n = int(min(value, most))
	case int64:
		n = int(max(value, -most))
	case string:
		return fmt.Errorf("want an integer without quotes, got %q", value)
	default:
		return fmt.Errorf("want an integer, got %v", value)
	}
	if !p.Set(name, n) {
		return errors.New("there is no such limit")
	}
	return nil
}
