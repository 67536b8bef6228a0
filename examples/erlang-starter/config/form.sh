# bin/hooks/form.sh, a pre_start hook
RELEASE_COMMAND=start isthmus form "$RELEASE_ROOT_DIR/form.yaml" &
