if [ -n "$FOREGROUNDOPTIONS" ]; then
  RELEASE_COMMAND=start isthmus form "$RELEASE_ROOT_DIR/form.yaml" &
else
  mkdir -p "$RUNNER_LOG_DIR"
  RELEASE_COMMAND=start isthmus form "$RELEASE_ROOT_DIR/form.yaml" >> "$RUNNER_LOG_DIR/form.log" 2>&1 &
fi
