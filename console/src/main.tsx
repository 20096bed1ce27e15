import { createRoot } from 'react-dom/client'
import { keepSpelling } from '../../sdk/client/src/json.js'
import { App } from './app.js'
import { takeTokenFromAddress } from './new-token.js'
import { ignoreSecondClick } from './ui/acts.js'
import { hasUnsaved } from './unsaved.js'

keepSpelling()
takeTokenFromAddress()
addEventListener('hashchange', takeTokenFromAddress, { capture: true }) // before the page follows the address
addEventListener('click', ignoreSecondClick, { capture: true })
addEventListener('beforeunload', event => {
  if (hasUnsaved()) event.preventDefault() // the browser then asks first
})
createRoot(document.getElementById('root')!).render(<App />)
