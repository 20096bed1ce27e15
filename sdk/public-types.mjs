// Writes the types of the package in the working directory as one file, which has only what its exports refer to.
import { execFileSync } from 'node:child_process'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import ts from 'typescript'

const entry = 'dist/index.d.ts'
const isHidden = node => ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier
const isRelative = statement => statement.moduleSpecifier?.text.startsWith('.')

/** Compiles the declarations, and replaces them with `dist/index.d.ts`. */
export function writePublicTypes() {
  execFileSync('tsc', ['-p', '.'], { stdio: 'inherit' })
  const program = ts.createProgram([entry], { module: ts.ModuleKind.NodeNext, types: [] })
  const checker = program.getTypeChecker()
  const index = program.getSourceFile(entry)
  const exports = checker.getExportsOfModule(checker.getSymbolAtLocation(index))
  const statements = new Set()
  const imports = new Set()

  function include(symbol) {
    const [first] = symbol?.declarations ?? []
    if (!first || !resolve(first.getSourceFile().fileName).startsWith(resolve('dist'))) return
    const statement = ts.findAncestor(first, node => node.parent && ts.isSourceFile(node.parent))
    if (isRelative(statement ?? {})) return include(checker.getAliasedSymbol(symbol))
    if (statement && ts.isImportDeclaration(statement)) {
      imports.add(`import type { ${symbol.name} } from '${statement.moduleSpecifier.text}';`)
    } else if (statement && !statements.has(statement)) {
      statements.add(statement)
      visit(statement)
    }
  }

  function visit(node) {
    if (ts.isIdentifier(node)) include(checker.getSymbolAtLocation(node))
    if (!isHidden(node)) ts.forEachChild(node, visit)
  }

  function print(statement) {
    let text = statement.getFullText().replace(/^\/\*\*.*?@packageDocumentation.*?\*\//s, '')
    if (ts.isExportDeclaration(statement)) return text
    if (ts.isClassDeclaration(statement)) {
      for (const member of statement.members.filter(isHidden)) text = text.replace(member.getFullText(), '')
    }
    const name = (statement.name ?? statement.declarationList.declarations[0].name).text
    const how = exportOf(name)
    return text.replace(/^export /m, how === 'value' ? '$&' : '').replace(/import\("\.\/[^"]+"\)\./g, '')
  }

  /** A class that is exported only as a type must not look like a value. */
  const exportOf = name => {
    const symbol = exports.find(e => e.name === name)
    if (!symbol) return undefined
    const isClass = symbol.flags & ts.SymbolFlags.Alias && checker.getAliasedSymbol(symbol).flags & ts.SymbolFlags.Class
    return isClass && ts.isTypeOnlyImportOrExportDeclaration(symbol.declarations[0]) ? 'type' : 'value'
  }

  exports.forEach(include)
  const rest = exports.flatMap(({ name, declarations: [{ propertyName }] }) => {
    if (propertyName) return `${propertyName.text} as ${name}`
    return exportOf(name) === 'type' ? `type ${name}` : []
  })
  const about = index.text.match(/^\/\*\*.*?@packageDocumentation.*?\*\//s)?.[0] ?? ''
  const body = [...statements].map(statement => print(statement).trim())
  for (const file of readdirSync('dist')) if (file.endsWith('.d.ts')) rmSync(`dist/${file}`)
  writeFileSync(entry, [about, ...imports, ...body, `export { ${rest.join(', ')} };\n`].join('\n'))
}
