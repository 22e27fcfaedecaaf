using ActorQuorum.Client.Calls;

namespace ActorQuorum.Cli.Client;

/// <summary>
/// Creates a <see cref="Login"/> (a user name and password) from <c>--user</c> or from the <c>AQ_USER</c> environment variable.
/// </summary>
internal static class LoginOption
{
    extension(Login)
    {
        public static string Variable => "AQ_USER";

        /// <summary>Parses <c>NAME[:PASSWORD]</c>. Asks for a missing password.</summary>
        public static Login Parse(string user)
        {
            var (name, password) = Login.Split(user);
            return new(name, password ?? PasswordPrompt.Ask(name), TimeProvider.System);
        }

        public static Login? FromEnvironment() =>
            Environment.GetEnvironmentVariable(Login.Variable) is { Length: > 0 } user ? Login.Parse(user.TrimEnd('\r')) : null;

        /// <summary>Splits <c>NAME[:PASSWORD]</c>. The password can contain colons.</summary>
        public static (string Name, string? Password) Split(string user) =>
            user.Split(':', 2) is [var name, var password] ? (name, password) : (user, null);
    }
}
