// Reads a file of Java properties, such as zoo.cfg.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_JAVA_PROPERTIES_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_JAVA_PROPERTIES_H_

#include <map>
#include <string>
#include <string_view>

namespace lockstep::server {

using JavaProperties = std::map<std::string, std::string>;

// As in ZooKeeper, a value loses the blanks around it.
JavaProperties ParseJavaProperties(std::string_view text);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_JAVA_PROPERTIES_H_
