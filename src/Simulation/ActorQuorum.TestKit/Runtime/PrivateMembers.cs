using System.Reflection;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// Reflection helpers for the private members of .NET and Akka.NET that the simulator depends on. If a member is missing, the exception
/// names the unsupported library version.
/// </summary>
internal static class PrivateMembers
{
    private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    public static FieldInfo GetField(Type owner, string name) =>
        owner.GetField(name, Any) ?? throw CreateMissingMemberError(owner, $"{owner.Name}.{name}");

    /// <summary>Reads a field that the object's own class declares, and that is never null.</summary>
    public static object Read(object owner, string field) => GetField(owner.GetType(), field).GetValue(owner)!;

    /// <summary>
    /// Returns a delegate for the method that has this name and a matching signature. A null target creates a static or open-instance
    /// delegate.
    /// </summary>
    public static T GetMethod<T>(Type owner, object? target, string name)
        where T : Delegate =>
        owner.GetMethods(Any).Where(method => method.Name == name)
            .Select(method => (T?)Delegate.CreateDelegate(typeof(T), target, method, throwOnBindFailure: false))
            .FirstOrDefault(bound => bound is not null) ?? throw CreateMissingMemberError(owner, $"{owner.Name}.{name}");

    /// <summary>Creates the exception for a missing member.</summary>
    /// <param name="libraryType">Any type of the library that lacks the member.</param>
    /// <param name="member">A description of the missing member.</param>
    public static NotSupportedException CreateMissingMemberError(Type libraryType, string member)
    {
        var name = libraryType.Assembly.GetName();
        var library = libraryType.Assembly == typeof(object).Assembly ? $".NET {Environment.Version}" : $"{name.Name} {name.Version}";
        return new($"ActorQuorum.TestKit cannot run on {library}, which lacks {member}. Your code is not the cause. Upgrade the TestKit.");
    }
}
