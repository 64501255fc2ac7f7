/**
 * Scrolling for text that grows at its end.
 *
 * @module
 */

/** How close to the end counts as the end. Zoom makes scroll positions fractional. */
const END_PX = 4;

/** Keeps the end of `box` in view, unless the reader has scrolled up. Returns a function that goes back to the end. */
export function followEnd(box: HTMLElement): () => void {
  let isFollowing = true;
  let lastTop = 0;

  function follow(): void {
    if (isFollowing) box.scrollTop = box.scrollHeight;
    lastTop = box.scrollTop;
  }

  box.onscroll = () => {
    // New text also moves the end out of view, so only a move upwards counts as leaving.
    if (box.scrollHeight - box.scrollTop - box.clientHeight <= END_PX) isFollowing = true;
    else if (box.scrollTop < lastTop) isFollowing = false;
    lastTop = box.scrollTop;
  };
  const sizes = new ResizeObserver(follow);
  for (const element of [box, ...box.children]) sizes.observe(element);

  return () => {
    isFollowing = true;
    follow();
  };
}
