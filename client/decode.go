package client

// scan reads and validates the two responses for which encoding/json is too slow: see decodePage and decodeStreamed.
// The methods return false for what they do not handle: white space, unknown names, strings with escapes or beyond
// ASCII, numbers that are not whole.
type scan struct {
	in []byte
	at int
}

// next skips the character c.
func (s *scan) next(c byte) bool {
	if s.at == len(s.in) || s.in[s.at] != c {
		return false
	}
	s.at++
	return true
}

// nextText skips a text.
func (s *scan) nextText(text string) bool {
	end := min(s.at+len(text), len(s.in))
	if string(s.in[s.at:end]) != text {
		return false
	}
	s.at = end
	return true
}

// object reads an object; member reads the value of a member.
func (s *scan) object(member func(name []byte) bool) bool {
	if !s.next('{') {
		return false
	}
	if s.next('}') {
		return true
	}
	for {
		from, end, ok := s.plain()
		if !ok || !s.next(':') || !member(s.in[from:end]) {
			return false
		}
		if !s.next(',') {
			return s.next('}')
		}
	}
}

// plain reads a string, and returns where in the input it is.
func (s *scan) plain() (from, end int, ok bool) {
	if !s.next('"') {
		return 0, 0, false
	}
	for from = s.at; s.at < len(s.in); s.at++ {
		switch c := s.in[s.at]; {
		case c == '"':
			s.at++
			return from, s.at - 1, true
		case c == '\\' || c < ' ' || c >= 0x80:
			return 0, 0, false
		}
	}
	return 0, 0, false
}

// number reads a whole number of at most 18 digits.
func (s *scan) number() (n uint64, ok bool) {
	begin := s.at
	for ; s.at < len(s.in) && '0' <= s.in[s.at] && s.in[s.at] <= '9'; s.at++ {
		n = n*10 + uint64(s.in[s.at]-'0')
	}
	digits := s.at - begin
	return n, 0 < digits && digits <= 18 && (digits == 1 || s.in[begin] != '0') && !s.fraction()
}

func (s *scan) fraction() bool {
	return s.at < len(s.in) && (s.in[s.at] == '.' || s.in[s.at] == 'e' || s.in[s.at] == 'E')
}
