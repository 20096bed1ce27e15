// Writes a page for each TypeScript package from its published declarations and their doc comments.
import ts from 'typescript'

const printer = ts.createPrinter({ removeComments: true })

/** @returns {string} The source of a declaration, on as few lines as the compiler prints it. */
function signature(node) {
  const text = printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
  return text
    .replace(/^(export |declare )+/, '')
    .replace(/;$/, '')
    .replaceAll('    ', '  ')
}

const block = lines => `\`\`\`ts\n${lines.join('\n')}\n\`\`\``

/** @returns {string} Markdown in which a `<` outside of code is no tag. */
function prose(parts = []) {
  const text = parts.map(({ kind, text }) => (kind === 'link' ? '`' : text)).join('')
  return text.replace(/```[\s\S]*?```|`[^`]*`|</g, match => (match === '<' ? '&lt;' : match))
}

function comment(symbol, checker) {
  const tags = symbol.getJsDocTags(checker).map(({ name, text }) => {
    const said = prose(text)
    if (name === 'param' || name === 'typeParam') return said.replace(/^(\w+) (- )?/, '`$1`: ')
    return name === 'example' ? said : `**${name[0].toUpperCase()}${name.slice(1)}:** ${said}`
  })
  return [prose(symbol.getDocumentationComment(checker)), ...tags].filter(Boolean)
}

const isHidden = member =>
  ts.getCombinedModifierFlags(member) & ts.ModifierFlags.NonPublicAccessibilityModifier ||
  (member.name && ts.isPrivateIdentifier(member.name))

/** Each documented member of a class or an interface gets a heading, so that the search finds it. */
function describeType(name, declaration, checker) {
  const members = new Map()
  for (const member of declaration.members.filter(member => !isHidden(member))) {
    const key = member.name?.getText() ?? signature(member)
    members.set(key, [...(members.get(key) ?? []), member])
  }
  const [plain, documented] = [[], []]
  for (const [key, overloads] of members) {
    const symbol = overloads[0].name && checker.getSymbolAtLocation(overloads[0].name)
    const said = symbol ? comment(symbol, checker) : []
    if (said.length) documented.push(`### \`${name}.${key}\``, block(overloads.map(signature)), ...said)
    else plain.push(...overloads.map(member => `  ${signature(member)}`))
  }
  const head = signature(declaration).split(/ \{\n/)[0]
  return [block(plain.length ? [`${head} {`, ...plain, '}'] : [head]), documented]
}

function describe(exported, checker) {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
  const declarations = symbol.declarations ?? []
  const type = declarations.find(node => ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node))
  const [code, members] = type ? describeType(exported.name, type, checker) : [block(declarations.map(signature)), []]
  return [`## \`${exported.name}\``, code, ...comment(symbol, checker), ...members]
}

/** @returns {Record<string, string>} The pages by the names of the packages. */
export function typeScriptPages(directory, names) {
  const entry = name => `${directory}/${name}/index.d.ts`
  const program = ts.createProgram(names.map(entry), {
    module: ts.ModuleKind.ESNext,
    moduleResolution: ts.ModuleResolutionKind.Bundler,
    noLib: true,
    types: [],
  })
  const checker = program.getTypeChecker()
  return Object.fromEntries(
    names.map(name => {
      const exports = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(entry(name))))
      const parts = exports.sort((a, b) => (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1))
      const introduction = `This page is generated from the package's doc comments. Its [README](../../sdk/${name}/README.md) shows how to use it.`
      const page = [`# @conclave/${name} reference`, introduction, ...parts.flatMap(part => describe(part, checker))]
      return [name, `${page.join('\n\n')}\n`]
    }),
  )
}
