import DefaultTheme from "vitepress/theme";
// oxlint-disable-next-line import/no-unassigned-import -- Vite adds an imported style sheet to every page
import "./style.css";

/** The default theme of VitePress, with the site's own styles. */
export default DefaultTheme;
