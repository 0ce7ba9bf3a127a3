# An answer as text and as one HTML page. The page carries Chart.js, taken from Debian's package when this is built.
find_file(QUORATE_CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js NO_DEFAULT_PATH)
if(NOT QUORATE_CHART_JS)
    message(WARNING "Chart.js 3 was not found, so the reports of totem-sim will have no charts. "
        "Install Debian's libjs-chart.js, or name its chart.min.js with -DQUORATE_CHART_JS=FILE.")
    set(QUORATE_CHART_JS "")
endif()
add_custom_command(OUTPUT assets.cc
    COMMAND ${CMAKE_COMMAND} -DCHART_JS=${QUORATE_CHART_JS} -DOUT=assets.cc -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
    DEPENDS embed.cmake page.css page.js chart-js-licence.txt ${QUORATE_CHART_JS}
    VERBATIM)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/assets.cc PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -Wno-overlength-strings)

quorate_shell(sim_report html.cc text.cc ${CMAKE_CURRENT_BINARY_DIR}/assets.cc)
target_compile_definitions(sim_report PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
find_package(nlohmann_json REQUIRED)
target_link_libraries(sim_report PRIVATE nlohmann_json::nlohmann_json)
# No simulated event runs this code.
target_compile_options(sim_report PRIVATE -Og)
