using System.Reflection;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Finds private members of .NET and Akka. A missing one is an error that names the version.</summary>
internal static class PrivateMembers
{
    private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    public static FieldInfo GetField(Type owner, string name) => owner.GetField(name, Any) ?? throw Lacks(owner, $"{owner.Name}.{name}");

    /// <summary>Returns the method that has one of these names and fits the delegate. A null target leaves it unbound.</summary>
    public static T GetMethod<T>(Type owner, object? target, params string[] names)
        where T : Delegate =>
        owner.GetMethods(Any).Where(method => names.Contains(method.Name))
            .Select(method => (T?)Delegate.CreateDelegate(typeof(T), target, method, throwOnBindFailure: false))
            .FirstOrDefault(bound => bound is not null) ?? throw Lacks(owner, $"{owner.Name}.{names[0]}");

    /// <param name="neighbour">Any type of the library.</param>
    /// <param name="what">What is missing.</param>
    public static NotSupportedException Lacks(Type neighbour, string what)
    {
        var name = neighbour.Assembly.GetName();
        var library = neighbour.Assembly == typeof(object).Assembly ? $".NET {Environment.Version}" : $"{name.Name} {name.Version}";
        return new($"ActorQuorum.TestKit cannot run on {library}, which lacks {what}. Your code is not the cause. Upgrade the TestKit.");
    }
}
