import { createRoot } from 'react-dom/client'
import { App } from './app.js'
import { drafts } from './policies/drafts.js'
import { takeTokenFromAddress } from './token.js'
import { hasTyped, ignoreSecondClick } from './ui/acts.js'

takeTokenFromAddress()
addEventListener('hashchange', takeTokenFromAddress)
addEventListener('click', ignoreSecondClick, { capture: true })
addEventListener('beforeunload', event => {
  if (hasTyped.get() || drafts.get().size > 0) event.preventDefault() // the browser then asks first
})
createRoot(document.getElementById('root')!).render(<App />)
