package cluster

// Features returns the features that clients may use, as far as this node knows.
//
// Deprecated: Use View().Features().
func (n *Node) Features() []string { return n.View().Features() }

// Deprecated: Use [Node.WhyNotReady].
func (n *Node) Ready() []string { return n.WhyNotReady() }
