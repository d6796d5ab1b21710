# This file defines the functions whose calls generate.py prints. An item in LINKS is a target, a linker option, or
# pkg:MODULE for a pkg-config module. A target that needs a missing library is left out, with all that depend on it.

set(lockstep_generated_dir "${PROJECT_BINARY_DIR}/generated")

# Makes the build configure again if the BUILD.bazel of one of the DIRECTORIES changes, or the set of files that match
# the PATTERNS.
function(lockstep_watch)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "" "DIRECTORIES;PATTERNS")
  foreach(directory IN LISTS arg_DIRECTORIES)
    cmake_path(ABSOLUTE_PATH directory BASE_DIRECTORY "${PROJECT_SOURCE_DIR}" NORMALIZE)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${directory}/BUILD.bazel")
  endforeach()
  file(GLOB sources CONFIGURE_DEPENDS ${arg_PATTERNS})
endfunction()

# Sets `links` to the items for target_link_libraries, and `missing` to the libraries that are not installed. It records
# the latter for the dependents of `name`.
function(lockstep_resolve name)
  set(links)
  set(missing)
  foreach(item IN LISTS ARGN)
    if(item MATCHES "^pkg:(.+)")
      set(module ${CMAKE_MATCH_1})
      if(PKG_CONFIG_FOUND AND NOT TARGET PkgConfig::lockstep_${module} AND NOT module IN_LIST LOCKSTEP_WITHOUT)
        pkg_check_modules(lockstep_${module} QUIET IMPORTED_TARGET GLOBAL ${module})
      endif()
      if(TARGET PkgConfig::lockstep_${module})
        list(APPEND links PkgConfig::lockstep_${module})
      else()
        list(APPEND missing ${module})
      endif()
    elseif(item STREQUAL "-no-pie")
      list(APPEND links "$<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>")
    elseif(item MATCHES "tcmalloc")
      # The programs are faster with this allocator, but do not need it.
      find_library(LOCKSTEP_TCMALLOC NAMES tcmalloc_minimal libtcmalloc_minimal.so.4)
      if(LOCKSTEP_TCMALLOC)
        list(APPEND links "${LOCKSTEP_TCMALLOC}")
      endif()
    else()
      get_property(lacks GLOBAL PROPERTY "lockstep_missing_${item}")
      list(APPEND missing ${lacks})
      list(APPEND links ${item})
    endif()
  endforeach()
  list(REMOVE_DUPLICATES missing)
  set_property(GLOBAL PROPERTY "lockstep_missing_${name}" "${missing}")
  set(links "${links}" PARENT_SCOPE)
  set(missing "${missing}" PARENT_SCOPE)
endfunction()

function(lockstep_configure target)
  # The sources are C++23, but programs that use the public headers may be C++20.
  target_compile_features(${target} PRIVATE cxx_std_23 INTERFACE cxx_std_20)
  # Abseil 2022 uses uintptr_t without including its header, and includes <ciso646>, which has a #warning.
  target_compile_options(${target} PRIVATE "SHELL:-include cstdint" -Wno-cpp)
  target_include_directories(${target} PRIVATE "${PROJECT_SOURCE_DIR}" "${lockstep_generated_dir}")
  # Lockstep is tested with its assertions, so it keeps them in every build type.
  target_compile_options(${target} PRIVATE -UNDEBUG)
  target_link_libraries(${target} PUBLIC ${links})
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_EXTENSIONS OFF CXX_SCAN_FOR_MODULES OFF)
endfunction()

# Parses the arguments of a library or program, and sets `sources`, `links`, `missing` and `arg_DEFINES`.
macro(lockstep_parse name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "DIRECTORY;PARTS"
    "SOURCES;SOURCES_x86_64;SOURCES_aarch64;SOURCES_other;DEFINES;LINKS")
  lockstep_resolve(${name} ${arg_LINKS})
  if(DEFINED arg_SOURCES_${CMAKE_SYSTEM_PROCESSOR})
    set(sources ${arg_SOURCES} ${arg_SOURCES_${CMAKE_SYSTEM_PROCESSOR}})
  else()
    set(sources ${arg_SOURCES} ${arg_SOURCES_other})
  endif()
  list(TRANSFORM sources PREPEND "${arg_DIRECTORY}/")
endmacro()

# With PARTS, the sources are joined into that many translation units, as in the Bazel build (tools/cc/README.md).
function(lockstep_library name)
  lockstep_parse(${name})
  if(missing)
    return()
  endif()
  if(arg_PARTS)
    set(parts)
    foreach(part RANGE 1 ${arg_PARTS})
      list(APPEND parts "${lockstep_generated_dir}/${name}.${part}.cc")
    endforeach()
    add_custom_command(OUTPUT ${parts}
      COMMAND Python3::Interpreter -B tools/cc/unity.py libraries ${sources} --parts ${parts}
      DEPENDS tools/cc/unity.py ${sources} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" VERBATIM)
    set(sources ${parts})
  endif()
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${sources})
  target_compile_definitions(${name} PRIVATE ${arg_DEFINES})
  lockstep_configure(${name})
endfunction()

function(lockstep_program name)
  if(NOT CMAKE_SOURCE_DIR STREQUAL PROJECT_SOURCE_DIR)
    return()
  endif()
  lockstep_parse(${name})
  if(missing)
    message(STATUS "Lockstep: the program ${name} is left out, because pkg-config does not find: ${missing}")
    return()
  endif()
  if(NOT sources)
    # The program's main() is in a library, and CMake requires a source.
    set(sources "${lockstep_generated_dir}/${name}.cc")
    file(GENERATE OUTPUT "${sources}" CONTENT "")
  endif()
  add_executable(${name} ${sources})
  lockstep_configure(${name})
endfunction()

function(lockstep_protos name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "PROTOS;LINKS")
  find_program(LOCKSTEP_PROTOC protoc)
  if(NOT LOCKSTEP_PROTOC)
    list(APPEND arg_LINKS pkg:protoc)
  endif()
  lockstep_resolve(${name} ${arg_LINKS} pkg:protobuf)
  if(missing)
    return()
  endif()
  list(TRANSFORM arg_PROTOS REPLACE "^(.*)\\.proto$" "${lockstep_generated_dir}/\\1.pb.cc" OUTPUT_VARIABLE sources)
  list(TRANSFORM sources REPLACE "\\.cc$" ".h" OUTPUT_VARIABLE headers)
  add_custom_command(OUTPUT ${sources} ${headers}
    COMMAND Python3::Interpreter -B tools/cc/protos.py "${LOCKSTEP_PROTOC}" . "${lockstep_generated_dir}" ${arg_PROTOS}
    DEPENDS tools/cc/protos.py ${arg_PROTOS} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" VERBATIM)
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${sources})
  lockstep_configure(${name})
endfunction()

# Runs the shell script in `lockstep_script`, which writes a source or a header.
function(lockstep_generated name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "OUTPUT" "INPUTS")
  set(output "${lockstep_generated_dir}/${arg_OUTPUT}")
  set(script "${lockstep_generated_dir}/${name}.sh")
  get_filename_component(directory "${output}" DIRECTORY)
  file(MAKE_DIRECTORY "${directory}")
  file(GENERATE OUTPUT "${script}" CONTENT "set -eu\nOUTPUT=$1\nshift\nINPUTS=$*\n${lockstep_script}")
  add_custom_command(OUTPUT "${output}" COMMAND bash "${script}" "${output}" ${arg_INPUTS}
    DEPENDS "${script}" ${arg_INPUTS} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" VERBATIM)
  if(output MATCHES "\\.cc$")
    add_library(${name} STATIC EXCLUDE_FROM_ALL "${output}")
    lockstep_configure(${name})
  else()
    add_custom_target(${name}.generate DEPENDS "${output}")
    add_library(${name} INTERFACE)
    add_dependencies(${name} ${name}.generate)
  endif()
endfunction()

# Defines Lockstep::NAME, with the same headers as the installed package.
function(lockstep_component name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "LINKS")
  lockstep_resolve(Lockstep::${name} ${arg_LINKS})
  if(missing)
    message(STATUS "Lockstep: Lockstep::${name} is left out, because pkg-config does not find: ${missing}")
    return()
  endif()
  add_custom_target(lockstep_${name}.headers
    COMMAND Python3::Interpreter -B tools/package/public_headers.py . include/lockstep/${name}.h
            "${PROJECT_BINARY_DIR}/include/${name}"
    WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" VERBATIM)
  add_library(lockstep_${name} INTERFACE)
  add_dependencies(lockstep_${name} lockstep_${name}.headers)
  target_include_directories(lockstep_${name} SYSTEM INTERFACE "${PROJECT_BINARY_DIR}/include/${name}")
  target_link_libraries(lockstep_${name} INTERFACE ${links})
  add_library(Lockstep::${name} ALIAS lockstep_${name})
endfunction()
