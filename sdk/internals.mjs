// Finds the names of members that only a package itself uses, so that its build can shorten them.
import ts from 'typescript'

/**
 * Returns the names that are safe to rename everywhere. Each use of such a name refers to a private or protected
 * member, to a member of a class that is not exported, or to a member or type tagged `@inMemory`. Names that
 * also occur in frames, in stored data, in the public API or in the platform's objects keep their spelling.
 */
export function internalNames(entry) {
  const program = ts.createProgram([entry], { module: ts.ModuleKind.NodeNext, strict: true, types: [] })
  const checker = program.getTypeChecker()
  const exported = new Set(checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(entry))))
  const publicNames = new Set([...exported].map(symbol => symbol.name))

  /** The tag says that no frame, storage or other package needs a name. On a member, it covers an inline type too. */
  const isInMemory = node => ts.getJSDocTags(node).some(tag => tag.tagName.text === 'inMemory')

  function isInternal(declaration) {
    const owner = ts.isParameter(declaration) ? declaration.parent.parent : declaration.parent
    if (declaration.getSourceFile().isDeclarationFile) return false
    if (ts.isTypeLiteralNode(owner)) return isInMemory(owner.parent)
    // Other interfaces may describe JSON.
    if (ts.isInterfaceDeclaration(owner)) return isInMemory(owner)
    if (!ts.isClassDeclaration(owner)) return false
    const hidden = ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier
    return !!hidden || isInMemory(declaration) || !(publicNames.has(owner.name.text) || extendsPlatform(owner))
  }

  /** The platform calls members of such a class, like `then` of a promise. */
  const extendsPlatform = owner =>
    checker
      .getBaseTypes(checker.getTypeAtLocation(owner))
      .some(base => base.symbol.valueDeclaration.getSourceFile().isDeclarationFile)

  /** Returns the name of the member that a node uses or declares, and the declarations of that member. */
  function memberOf(node) {
    const inType = (name, type) => [name.text, type && checker.getNonNullableType(type).getProperty(name.text)]
    if (ts.isPropertyAccessExpression(node)) return [node.name.text, checker.getSymbolAtLocation(node.name)]
    if (ts.isElementAccessExpression(node)) return [node.argumentExpression.text]
    if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.InKeyword) return [node.left.text]
    if (!node.name || !node.parent || ts.isComputedPropertyName(node.name)) return []
    if (ts.isObjectBindingPattern(node.parent))
      return inType(node.propertyName ?? node.name, checker.getTypeAtLocation(node.parent))
    if (ts.isObjectLiteralExpression(node.parent)) {
      const type = checker.getContextualType(node.parent)
      return inType(node.name, type && checker.getAwaitedType(type)) // an async function may also return a promise
    }
    if (ts.isClassElement(node) || ts.isTypeElement(node) || ts.isParameterPropertyDeclaration(node, node.parent))
      return [node.name.text, { declarations: [node] }]
    return []
  }

  const safe = new Map()
  function visit(node) {
    const [name, symbol] = memberOf(node)
    if (name) safe.set(name, safe.get(name) !== false && !!symbol?.declarations?.every(isInternal))
    ts.forEachChild(node, visit)
  }
  for (const file of program.getSourceFiles()) if (!file.isDeclarationFile) visit(file)
  return [...safe.keys()].filter(name => safe.get(name))
}
