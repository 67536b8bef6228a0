if [ -n "${FOREGROUNDOPTIONS+set}" ]; then
  RELEASE_COMMAND=start isthmus form "$RELEASE_ROOT_DIR/form.yaml" &
else
  RELEASE_COMMAND=start isthmus form "$RELEASE_ROOT_DIR/form.yaml" >> "$RUNNER_LOG_DIR/form.log" 2>&1 &
fi
