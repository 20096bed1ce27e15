// Highlights the code blocks, and gives each a button that copies it.
import hljs from 'highlight.js/lib/core'
import bash from 'highlight.js/lib/languages/bash'
import dart from 'highlight.js/lib/languages/dart'
import go from 'highlight.js/lib/languages/go'
import java from 'highlight.js/lib/languages/java'
import json from 'highlight.js/lib/languages/json'
import kotlin from 'highlight.js/lib/languages/kotlin'
import nginx from 'highlight.js/lib/languages/nginx'
import python from 'highlight.js/lib/languages/python'
import swift from 'highlight.js/lib/languages/swift'
import typescript from 'highlight.js/lib/languages/typescript'
import xml from 'highlight.js/lib/languages/xml'
import yaml from 'highlight.js/lib/languages/yaml'

const javascript = typescript
const languages = { bash, dart, go, java, javascript, json, kotlin, nginx, python, swift, typescript, xml, yaml }
for (const [name, language] of Object.entries(languages)) hljs.registerLanguage(name, language)
hljs.registerAliases('js', { languageName: 'typescript' })

/** Keeps a flag on one line, because browsers would break it between its two dashes. */
export function markFlag(code: HTMLElement): void {
  code.classList.toggle('flag', /^--[\w-]{1,28}$/.test(code.textContent!))
}

export function decorate(code: HTMLElement): void {
  if (hljs.getLanguage(code.className.replace('language-', ''))) hljs.highlightElement(code)
  const button = Object.assign(document.createElement('button'), { type: 'button', textContent: 'Copy' })
  button.addEventListener('click', async () => {
    try {
      await navigator.clipboard.writeText(code.textContent!)
      button.textContent = 'Copied'
    } catch {
      // Browsers have no clipboard API on a page without TLS, unless it comes from this machine.
      getSelection()?.selectAllChildren(code)
      button.textContent = document.execCommand('copy') ? 'Copied' : 'Selected'
    }
    setTimeout(() => (button.textContent = 'Copy'), 2000)
  })
  const frame = Object.assign(document.createElement('div'), { className: 'code' })
  const block = code.parentElement!
  block.replaceWith(frame)
  frame.append(block, button)
}
