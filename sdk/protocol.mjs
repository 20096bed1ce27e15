// Generates client/src/protocol.ts from the WebSocket's schemas in api/openapi.yaml. With --check, it writes nothing
// and fails if the file is out of date.
import { readFileSync, writeFileSync } from 'node:fs'
import openapiTS, { astToString } from 'openapi-typescript'
import { parse } from 'yaml'

const target = new URL('client/src/protocol.ts', import.meta.url)
const document = parse(readFileSync(new URL('../api/openapi.yaml', import.meta.url), 'utf8'), {
  merge: true,
  maxAliasCount: -1,
})

/** The schemas that the WebSocket uses. Those that only HTTP routes use are left out. */
const schemas = {}

function include(name) {
  if (name in schemas) return
  const text = JSON.stringify(document.components.schemas[name])
  // TypeScript cannot express "one of these fields is required"; the generator would make such a type `unknown`.
  schemas[name] = JSON.parse(text, (key, value) =>
    /^(one|any)Of$/.test(key) && value.every(schema => !schema.type && schema.required) ? undefined : value,
  )
  for (const [, used] of text.matchAll(/#\/components\/schemas\/(\w+)/g)) include(used)
}
for (const name of ['SocketRequest', 'SocketFrame', 'SocketResults', 'CloseCode']) include(name)

const types = await openapiTS(
  { openapi: document.openapi, info: document.info, components: { schemas } },
  { defaultNonNullable: false },
)
const code = `// Generated from api/openapi.yaml by \`npm run generate\` in sdk. Do not edit.

export type Schemas = components["schemas"];
export type Verb = Schemas["SocketRequest"]["do"];
/** The request of a verb, without its id. */
export type RequestOf<V extends Verb = Verb> = WithoutId<Extract<Schemas["SocketRequest"], { do: V }>>;
/** The value of \`ok\` in the response to a verb. */
export type ResultOf<V extends Verb> = Required<Schemas["SocketResults"]>[V];
type WithoutId<R> = R extends unknown ? Omit<R, "id"> : never;

${astToString(types.filter(node => node.name.text === 'components'))}`

if (!process.argv.includes('--check')) writeFileSync(target, code)
else if (readFileSync(target, 'utf8') !== code) {
  console.error('client/src/protocol.ts does not match api/openapi.yaml. Run `npm run generate` in sdk.')
  process.exitCode = 1
}
