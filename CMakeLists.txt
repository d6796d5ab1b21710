# This file builds Lockstep's libraries for projects that use FetchContent or add_subdirectory; see docs/install.md.
# Bazel is the main build, and the only one that has the tests.
cmake_minimum_required(VERSION 4.4)
project(Lockstep CXX)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR
    "Lockstep needs GCC 16, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}: set CMAKE_CXX_COMPILER")
endif()

set(LOCKSTEP_WITHOUT "" CACHE STRING "pkg-config modules that Lockstep must not use, for example rocksdb")

if(CMAKE_SOURCE_DIR STREQUAL PROJECT_SOURCE_DIR AND NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE Release)
endif()

find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
find_package(PkgConfig)
if(NOT TARGET absl::base)
  find_package(absl CONFIG REQUIRED)
endif()

include(tools/cmake/rules.cmake)
execute_process(
  COMMAND "${Python3_EXECUTABLE}" -B "${PROJECT_SOURCE_DIR}/tools/cmake/generate.py"
  OUTPUT_FILE "${PROJECT_BINARY_DIR}/targets.cmake"
  COMMAND_ERROR_IS_FATAL ANY)
include("${PROJECT_BINARY_DIR}/targets.cmake")
