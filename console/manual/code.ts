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

/** Of a terminal session, only the commands can be pasted: the lines after a prompt, with their continuations. */
function pastable(text: string): string {
  if (!text.startsWith('$ ')) return text
  return [...text.matchAll(/^\$ ((?:.*\\\n)*.*\n?)/gm)].map(([, command]) => command).join('')
}

/** Browsers have no clipboard API on a page without TLS, unless it comes from this machine. */
function copyBySelecting(code: HTMLElement, text: string): boolean {
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData('text/plain', text)
    event.preventDefault()
  }
  getSelection()?.selectAllChildren(code)
  document.addEventListener('copy', fill)
  const copied = document.execCommand('copy')
  document.removeEventListener('copy', fill)
  return copied
}

export function decorate(code: HTMLElement): void {
  if (hljs.getLanguage(code.className.replace('language-', ''))) hljs.highlightElement(code)
  const button = Object.assign(document.createElement('button'), { type: 'button', textContent: 'Copy' })
  button.addEventListener('click', async () => {
    const text = pastable(code.textContent!)
    try {
      await navigator.clipboard.writeText(text)
      button.textContent = 'Copied'
    } catch {
      button.textContent = copyBySelecting(code, text) ? 'Copied' : 'Selected'
    }
    setTimeout(() => (button.textContent = 'Copy'), 2000)
  })
  const frame = Object.assign(document.createElement('div'), { className: 'code' })
  const block = code.parentElement!
  block.replaceWith(frame)
  frame.append(block, button)
}
