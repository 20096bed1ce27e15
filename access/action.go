package access

// Action is something that a policy can allow.
type Action uint8

// The actions. Each says what the name of a request is: see Policy.May.
const (
	Join       Action = iota + 1 // become a peer; no name
	Observe                      // watch without being a peer; no name
	Peers                        // see the peers; no name
	Open                         // start a session; no name
	End                          // end the session; no name
	RemovePeer                   // remove and bar others; no name
	SetRole                      // give somebody a role; the name is the role
	Read                         // see an entry or its lock; the name is the key
	Create                       // write an entry that does not exist; the name is the key
	Change                       // write an entry that exists; the name is the key
	Delete                       // delete an entry; the name is the key
	Lock                         // acquire the lock of a key; the name is the key
	Break                        // end somebody else's lock; the name is the key
	Send                         // send messages; the name is the topic
	Receive                      // get messages; the name is the topic
	Claim                        // take a free key, bound to oneself, and give it back; the name is the key

	DeleteMessage // delete a kept message; the name is the topic
	Tally         // see the counts of the values under a prefix; the name is the prefix

	actions = int(Tally) + 1
)

// actionNames are the names in policies and errors.
var actionNames = [actions]string{
	Join: "join", Observe: "observe", Peers: "peers", Open: "open", End: "end", RemovePeer: "remove_peer",
	SetRole: "set_role", Read: "read", Create: "create", Change: "change", Delete: "delete", Lock: "lock",
	Break: "break", Send: "send", Receive: "receive", Claim: "claim", DeleteMessage: "delete_message",
	Tally: "tally",
}

// String returns the action's name in a policy, such as "remove_peer".
func (a Action) String() string {
	if int(a) < actions && a != 0 {
		return actionNames[a]
	}
	return "no action"
}

// ActionNamed returns the action with this name. ok is false for other names, also for "write" and "all", which are
// short for several actions.
func ActionNamed(name string) (a Action, ok bool) {
	for i, known := range actionNames {
		if known == name && name != "" {
			return Action(i), true
		}
	}
	return 0, false
}

// Actions returns the actions that a member of a role stands for, nil if there is no such action.
func Actions(member string) []Action {
	switch member {
	case "all":
		return []Action{
			Join, Observe, Peers, Open, End, RemovePeer, SetRole, Read, Create, Change, Delete, Lock, Break, Send,
			Receive, Claim, DeleteMessage,
		}
	case "write":
		return []Action{Create, Change, Delete}
	}
	if a, ok := ActionNamed(member); ok {
		return []Action{a}
	}
	return nil
}

// subject is what an action is about, and so what the name of a request is.
type subject uint8

const (
	aboutRoom subject = iota // no name
	aboutRole
	aboutKey
	aboutTopic
)

func (a Action) subject() subject {
	switch a {
	case SetRole:
		return aboutRole
	case Read, Create, Change, Delete, Lock, Break, Claim, Tally:
		return aboutKey
	case Send, Receive, DeleteMessage:
		return aboutTopic
	}
	return aboutRoom
}
