// Writes the references of the HTTP routes, the socket's frames and their schemas from api/openapi.yaml.
import { parse } from 'yaml'

const nameOf = reference => reference.$ref.split('/').at(-1)

/** @returns {string} Markdown in which a `<` outside of code is no tag. */
const prose = (text = '') => text.trim().replace(/`[^`]*`|</g, match => (match === '<' ? '&lt;' : match))

const cell = text => prose(text).replaceAll('\n', ' ').replaceAll('|', '\\|')

const table = (head, rows) =>
  rows.length ? [head, head.map(() => '---'), ...rows].map(row => `| ${row.map(cell).join(' | ')} |`).join('\n') : ''

const page = (title, about, parts) => {
  const origin = `This page is generated from [openapi.yaml](../../api/openapi.yaml). ${about}`
  return `${[`# ${title}`, origin, ...parts].filter(Boolean).join('\n\n')}\n`
}

/** @returns {string} The type of a schema in a few words, with its bounds. */
function typeOf(schema) {
  if (schema.$ref) return `[${nameOf(schema)}](schemas.md#${nameOf(schema).toLowerCase()})`
  if ('const' in schema) return `\`${JSON.stringify(schema.const)}\``
  if (schema.enum) return schema.enum.map(value => `\`${value}\``).join(', ')
  if (schema.items) return `array of ${typeOf(schema.items)}`
  if (typeof schema.additionalProperties === 'object') return `map of ${typeOf(schema.additionalProperties)}`
  if (!schema.type && (schema.oneOf || schema.anyOf)) return (schema.oneOf ?? schema.anyOf).map(typeOf).join(' or ')
  const bounds = [
    'minimum' in schema && `from ${schema.minimum}`,
    'maximum' in schema && `up to ${schema.maximum}`,
    'default' in schema && `default ${schema.default}`,
  ]
  return [[schema.type ?? 'any JSON'].flat().join(' or '), ...bounds.filter(Boolean)].join(', ')
}

/** @returns {string[][]} A row for each field, also for those of the objects and arrays in it. */
function fields(schema, path = '') {
  if (schema.items) return fields(schema.items, path && `${path.slice(0, -1)}[].`)
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => [
    [`\`${path}${name}${schema.required?.includes(name) ? '' : '?'}\``, typeOf(field), field.description],
    ...fields(field, `${path}${name}.`),
  ])
}

function describeSchema(schema) {
  const forms = schema.properties ? [] : (schema.oneOf ?? [])
  if (!forms.some(form => form.properties || form.description)) {
    return [
      prose(schema.description),
      table(['field', 'type', 'description'], fields(schema)) || `Type: ${typeOf(schema)}.`,
    ]
  }
  return [prose(schema.description), ...forms.flatMap((form, i) => [`**Form ${i + 1}**`, ...describeSchema(form)])]
}

/** Parameters that many routes take. The page describes them once. */
const commonNames = /^(Conclave-|Idempotency-|consistency$|min_rev$)/

const isCommon = item => item.$ref && commonNames.test(nameOf(item))

const parameterTable = parameters =>
  table(
    ['parameter', 'in', 'type', 'description'],
    parameters.map(({ name, in: place, required, schema = {}, description }) => [
      `\`${name}${required ? '' : '?'}\``,
      place,
      typeOf(schema),
      description,
    ]),
  )

function describeOperation(resolve, path, method, operation, shared) {
  const bodies = content =>
    Object.entries(content ?? {}).map(([type, { schema = {} }]) => `${typeOf(schema)} as \`${type}\``)
  const parameters = [...shared, ...(operation.parameters ?? [])]
  const common = parameters.filter(isCommon).map(item => `\`${resolve(item).name}\``)
  const [successes, errors] = [[], []]
  for (const [status, response] of Object.entries(operation.responses)) {
    const { description, content } = resolve(response)
    if (status >= 400) errors.push(status)
    else successes.push([status, description, bodies(content).join(', or ')])
  }
  const request = bodies(operation.requestBody?.content).join(', or ')
  // A named schema has its fields in schemas.md.
  const requestFields = Object.values(operation.requestBody?.content ?? {}).flatMap(({ schema = {} }) => fields(schema))
  return [
    `### ${operation.summary}`,
    `\`${method.toUpperCase()} ${path}\``,
    prose(operation.description),
    parameterTable(parameters.filter(item => !isCommon(item)).map(resolve)),
    common.length && `[Common parameters](#common-parameters): ${common.join(', ')}.`,
    request && `Request body: ${request}.`,
    table(['field', 'type', 'description'], requestFields),
    table(['status', 'description', 'body'], successes),
    errors.length && `[Errors](errors.md): ${errors.join(', ')}.`,
  ]
}

function routes(document) {
  const resolve = item => (item.$ref ? document.components[item.$ref.split('/')[2]][nameOf(item)] : item)
  const groups = document.tags.flatMap(({ name, description }) => [
    `## ${name[0].toUpperCase()}${name.slice(1)}`,
    prose(description),
    ...Object.entries(document.paths).flatMap(([path, { parameters = [], ...methods }]) =>
      Object.entries(methods)
        .filter(([, operation]) => operation.tags?.[0] === name)
        .flatMap(([method, operation]) => describeOperation(resolve, path, method, operation, parameters)),
    ),
  ])
  const common = Object.entries(document.components.parameters).filter(([name]) => commonNames.test(name))
  return page('HTTP routes', 'A `?` marks what is optional. [The API](../api.md) explains the rules.', [
    '## Common parameters',
    parameterTable(common.map(([, parameter]) => parameter)),
    ...groups,
  ])
}

function frames({ components: { schemas } }) {
  const requests = schemas.SocketRequest.oneOf.flatMap(reference => {
    const request = schemas[nameOf(reference)]
    const verb = request.properties.do.const
    return [`### \`${verb}\``, ...describeSchema(request), `Result: ${typeOf(schemas.SocketResults.properties[verb])}.`]
  })
  const codes = schemas.CloseCode.oneOf.map(code => [`${code.const}`, `\`${code.title}\``, code.description])
  return page('WebSocket frames', '[The API](../websocket.md#websocket) explains the protocol.', [
    '## Requests',
    ...requests,
    '## Frames from the server',
    prose(schemas.SocketFrame.description),
    `Type: ${typeOf(schemas.SocketFrame)}.`,
    '## Close codes',
    prose(schemas.CloseCode.description),
    table(['code', 'name', 'description'], codes),
  ])
}

/** @returns {Record<string, string>} The pages by their names. */
export function apiPages(text) {
  const document = parse(text, { merge: true, maxAliasCount: -1 })
  const requests = document.components.schemas.SocketRequest.oneOf.map(nameOf)
  const schemas = Object.entries(document.components.schemas)
    .filter(([name]) => name !== 'SocketRequest' && !requests.includes(name))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([name, schema]) => [`## ${name}`, ...describeSchema(schema)])
  return {
    http: routes(document),
    websocket: frames(document),
    schemas: page('JSON schemas', 'A `?` marks an optional field.', schemas),
  }
}
