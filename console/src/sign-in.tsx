import type { ConclaveError } from '@conclave/client'
import { type FormEvent, useState } from 'react'
import { server } from './api.js'
import { sentence } from './format.js'
import { useTitle } from './route.js'
import type { Caller } from './shapes.js'
import { pastedToken, signIn, token } from './token.js'
import { Field } from './ui/parts.js'
import { Text } from './ui/text.js'

/** Asks for a token. `caller` is somebody whose token is valid, but opens nothing here. */
export function SignIn({ failure, caller }: { failure?: ConclaveError; caller?: Caller }) {
  useTitle('Sign in')
  const [mistake, setMistake] = useState('')
  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    try {
      signIn(pastedToken(String(new FormData(event.currentTarget).get('token')).trim()))
    } catch (error) {
      setMistake((error as Error).message)
    }
  }
  const why = mistake || whyNot(failure, caller)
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
