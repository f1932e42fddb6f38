/** The entry point of the dashboard's browser code. */
import "./base.css";
import { render } from "preact";
import { App } from "./shell/app.tsx";

render(<App />, document.body);
