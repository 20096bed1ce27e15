import type { ConclaveError } from '@conclave/client'
import { type FormEvent, useState } from 'react'
import { server } from './api.js'
import { sentence, some } from './format.js'
import { acceptToken, addressRefusal, signOut } from './new-token.js'
import { drafts } from './policies/drafts.js'
import { useTitle } from './route.js'
import type { Caller } from './shapes.js'
import { useSignal } from './signal.js'
import { pastedToken, token } from './token.js'
import { Field } from './ui/parts.js'
import { Text } from './ui/text.js'

/** Asks for a token. `caller` is somebody whose token is valid, but opens nothing here. */
export function SignIn({ failure, caller }: { failure?: ConclaveError; caller?: Caller }) {
  useTitle('Sign in')
  const [mistake, setMistake] = useState('')
  const submit = async (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    addressRefusal.set(undefined)
    try {
      await acceptToken(pastedToken(String(new FormData(event.currentTarget).get('token')).trim()))
    } catch (error) {
      setMistake(sentence((error as Error).message))
    }
  }
  const refused = useSignal(addressRefusal)
  const unset = useSignal(drafts).size
  const why = (refused && sentence(refused.message)) || mistake || whyNot(failure, caller)
  return (
    <main className="alone">
      <form className="card form" onSubmit={submit}>
        <h1 className="brand">
          <img src="icon.svg" alt="" width="32" height="32" />
          Conclave
        </h1>
        {why && (
          <p className="note bad" role="alert">
            <Text>{why}</Text>
          </p>
        )}
        {unset > 0 && (
          <div className="note warn">
            <p>This tab keeps {some(unset, 'policy draft')} for a token that may do what yours could.</p>
            <button type="button" onClick={signOut}>
              Sign out
            </button>
          </div>
        )}
        <p>This cluster checks tokens. This command opens the console with a token that is valid for an hour:</p>
        <pre>conclave console --server {server} --keys keys.yaml --key ops --private-key ops.key</pre>
        <p className="soft">
          Leave out <code>--private-key</code> if the key has a shared secret. In a directory made by{' '}
          <code>conclave init</code>, run <code>conclave console</code> without flags.
        </p>
        <Field label="Or paste an operator's token, or the secret for monitoring">
          <input name="token" type="password" required autoComplete="off" />
        </Field>
        <button type="submit" className="primary">
          Open the console
        </button>
      </form>
    </main>
  )
}

function whyNot(failure?: ConclaveError, caller?: Caller): string {
  if (!token.get()) return ''
  if (!failure) return `The console is for operators. This token has the role ${caller?.role ?? 'of a user'}.`
  if (failure.details.reason === 'expired') {
    return 'Your token has expired. To continue where you were, run the command with --print, and paste what it prints.'
  }
  const what = failure.code === 'unauthenticated' ? 'The node refuses this token.' : 'Signing in has failed.'
  return `${what} ${sentence(failure.message)}`
}
