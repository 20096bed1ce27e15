// The tests in a browser. They are one file for vitest, so that they share one cluster and one browser. Those that kill
// nodes come last.
import './pages/rooms.js'
import './pages/room.js'
import './pages/support.js'
import './pages/text.js'
import './pages/access.js'
import './pages/denials.js'
import './pages/policies.js'
import './pages/unsaved.js'
import './pages/outcomes.js'
import './pages/webhooks.js'
import './pages/cluster.js'
import './pages/failures.js'
