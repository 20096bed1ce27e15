import axe from 'axe-core'
import type { Page } from 'playwright-core'
import { expect } from 'vitest'

/** Runs all rules of axe-core: those of WCAG 2.2 AA, and its best practices. */
export async function expectAccessible(page: Page): Promise<void> {
  if (!(await page.evaluate('!!window.axe'))) await page.evaluate(axe.source)
  const findings = await page.evaluate(async () => {
    await Promise.allSettled(document.getAnimations().map(animation => animation.finish()))
    const rules = { 'target-size': { enabled: true } }
    const result = await (window as unknown as { axe: typeof axe }).axe.run({
      rules,
      preload: false,
      resultTypes: ['violations'],
    })
    return result.violations.flatMap(({ id, nodes }) => nodes.map(n => `${id}: ${n.html} ${n.failureSummary}`))
  })
  expect(findings).toEqual([])
  const overflowing = (links: Element[]) => links.filter(a => a.scrollWidth > a.clientWidth).map(a => a.textContent)
  expect(await page.locator('.bar nav a').evaluateAll(overflowing)).toEqual([])
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(
    page.viewportSize()!.width,
  )
}
